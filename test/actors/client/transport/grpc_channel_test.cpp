#include "actors/client/transport/grpc_channel.hpp"
#include "test/support/deadlines.hpp"

#include <deque>
#include <future>
#include <grpcpp/generic/async_generic_service.h>
#include <grpcpp/security/server_credentials.h>
#include <grpcpp/server.h>
#include <grpcpp/server_builder.h>
#include <gtest/gtest.h>

namespace troupe::clients {
namespace {

using namespace std::chrono_literals;

/// A gRPC server that the test drives step by step.
class stepped_server {
public:
  struct call {
    grpc::GenericServerContext context;
    grpc::GenericServerAsyncReaderWriter stream{&context};
  };

  stepped_server() {
    grpc::ServerBuilder builder;
    builder.AddListeningPort("127.0.0.1:0", grpc::InsecureServerCredentials(), &port_);
    builder.RegisterAsyncGenericService(&service_);
    queue_ = builder.AddCompletionQueue();
    server_ = builder.BuildAndStart();
  }

  ~stepped_server() {
    stop();
    queue_->Shutdown();
    while (wait(1min)) {
    }
  }

  dial::address address() const {
    return {.host = "127.0.0.1", .port = std::to_string(port_)};
  }

  void stop() {
    for (auto& one : calls_)
      one.context.TryCancel();
    while (writing_ && wait(1min)) {
    }
    calls_.clear();
    server_->Shutdown(std::chrono::system_clock::now());
  }

  call& accept() {
    auto& next = calls_.emplace_back();
    service_.RequestCall(&next.context, &next.stream, queue_.get(), queue_.get(), this);
    EXPECT_EQ(wait(1min), true);
    return next;
  }

  /// Returns nothing once the client has closed its side.
  std::optional<std::string> read(call& from) {
    grpc::ByteBuffer buffer;
    grpc::Slice slice;
    from.stream.Read(&buffer, this);
    if (wait(1min) != true || !buffer.DumpToSingleSlice(&slice).ok())
      return std::nullopt;
    return std::string{slice.begin(), slice.end()};
  }

  /// Returns false if the write is still blocked after `patience`. `wait` then completes it.
  bool write(call& to, const std::string& bytes,
             std::chrono::milliseconds patience = test::patience()) {
    const grpc::Slice slice{bytes};
    to.stream.Write(grpc::ByteBuffer{&slice, 1}, this);
    writing_ = true;
    return wait(patience) == true;
  }

  void finish(call& which, const grpc::Status& status = {}) {
    which.stream.Finish(status, this);
    EXPECT_EQ(wait(1min), true);
  }

  /// Returns the result of the pending step, or nothing after a timeout.
  std::optional<bool> wait(std::chrono::milliseconds patience) {
    void* tag = nullptr;
    bool ok = false;
    if (queue_->AsyncNext(&tag, &ok, std::chrono::system_clock::now() + patience)
        != grpc::CompletionQueue::GOT_EVENT)
      return std::nullopt;
    writing_ = false;
    return ok;
  }

private:
  int port_ = 0;
  grpc::AsyncGenericService service_;
  std::unique_ptr<grpc::ServerCompletionQueue> queue_;
  std::unique_ptr<grpc::Server> server_;
  std::deque<call> calls_;
  bool writing_ = false;
};

class grpc_channel_test : public testing::Test {
protected:
  using result = std::pair<call_status, std::string>;

  ~grpc_channel_test() override {
    close();
  }

  void on_loop(const std::function<void()>& work) {
    const auto done = std::make_shared<std::promise<void>>();
    auto future = done->get_future();
    loop->post([&work, done] {
      work();
      done->set_value();
    });
    future.wait();
  }

  void close() {
    on_loop([&] {
      operations.clear();
      opened.reset();
      channels.clear();
    });
  }

  std::future<result> call(const call_headers& headers, const std::string& request = "request") {
    const auto promise = std::make_shared<std::promise<result>>();
    auto future = promise->get_future();
    on_loop([&] {
      operations.push_back(channels[0]->call(
        headers, blob{request}, [promise](const call_status& status, const blob& response) {
          promise->set_value({status, std::string{response.view()}});
        }));
    });
    return future;
  }

  std::future<call_status> open(const call_headers& headers = {rpc_method::watch_watch}) {
    const auto promise = std::make_shared<std::promise<call_status>>();
    auto future = promise->get_future();
    on_loop([&] {
      opened = channels[0]->open(
        headers, {.on_message = [this](const blob& message) { on_message(message.view()); },
                  .on_end = [promise](const call_status& status) { promise->set_value(status); },
                  .on_written = [this] { ++written; }});
    });
    return future;
  }

  stepped_server server;
  std::shared_ptr<io_loop> loop = make_thread_loop();
  channel_list channels =
    make_grpc_channels(loop, std::vector{server.address()}, {.max_request_bytes = 1000});
  std::vector<operation_ptr> operations;
  stream_ptr opened;
  std::vector<std::string> received;
  std::function<void(std::string_view)> on_message = [this](std::string_view message) {
    received.emplace_back(message.substr(0, 10));
  };
  int written = 0;
};

TEST_F(grpc_channel_test, sends_headers_and_returns_the_response) {
  auto response = call({.method = rpc_method::kv_put,
                        .deadline = loop->now() + 1h,
                        .token = "secret",
                        .require_leader = true,
                        .metadata = {{"a-bin", "\n"}}});
  auto& served = server.accept();
  const auto& metadata = served.context.client_metadata();
  for (const auto& [key, value] :
       {std::pair{"token", "secret"}, {"hasleader", "true"}, {"a-bin", "\n"}}) {
    ASSERT_TRUE(metadata.contains(key)) << key;
    EXPECT_TRUE(metadata.find(key)->second == value) << key;
  }
  EXPECT_EQ(served.context.method(), "/etcdserverpb.KV/Put");
  EXPECT_LT(served.context.deadline(), std::chrono::system_clock::now() + 2h);
  EXPECT_EQ(server.read(served), "request");
  const std::string large(3'000'000, 'x');
  EXPECT_TRUE(server.write(served, large));
  server.finish(served);
  const auto [status, bytes] = response.get();
  EXPECT_TRUE(status.ok());
  EXPECT_TRUE(bytes == large);
}

TEST_F(grpc_channel_test, does_not_claim_that_a_sent_call_was_not_executed) {
  auto refused = call({});
  server.finish(server.accept(), {grpc::UNAVAILABLE, "text"});
  auto empty = call({});
  server.finish(server.accept());
  auto broken = call({});
  server.accept();
  auto late = call({.deadline = loop->now() + 20ms});
  const auto timed_out = late.get().first;
  server.stop();
  EXPECT_EQ(timed_out.code, grpc_code::deadline_exceeded);
  for (const auto& status : {refused.get().first, empty.get().first, broken.get().first, timed_out})
    EXPECT_FALSE(status.ok() || status.not_executed) << status.message;
}

TEST_F(grpc_channel_test, refuses_what_it_cannot_send) {
  for (const auto& headers : std::vector<call_headers>{{.token = "a\nb"},
                                                       {.metadata = {{"key", "\xc3\xa4"}}},
                                                       {.metadata = {{"Key", "a"}}},
                                                       {.metadata = {{"", "a"}}},
                                                       {.metadata = {{"grpc-timeout", "1S"}}}})
    for (const auto& status : {call(headers).get().first, open(headers).get()}) {
      EXPECT_EQ(status.code, grpc_code::invalid_argument);
      EXPECT_TRUE(status.not_executed);
    }
  const auto status = call({}, std::string(1001, 'x')).get().first;
  EXPECT_EQ(status.message, "Sent message larger than max (1001 vs. 1000)");
  EXPECT_TRUE(status.not_executed);
}

TEST_F(grpc_channel_test, reports_an_unreachable_endpoint) {
  on_loop([&] {
    const dial::address missing{.unix_path =
                                  testing::TempDir() + "troupe-no-such-directory/socket"};
    channels = make_grpc_channels(loop, std::vector{missing}, {});
  });
  EXPECT_TRUE(call({}).get().first.not_executed);
  std::promise<call_status> diagnosis;
  on_loop([&] {
    operations.push_back(
      channels[0]->diagnose([&](const call_status& status) { diagnosis.set_value(status); }));
  });
  const auto status = diagnosis.get_future().get();
  EXPECT_NE(status.connection_problem, "");
  EXPECT_FALSE(status.tls_failure);
  close();
}

TEST_F(grpc_channel_test, streams_in_both_directions) {
  auto ended = open();
  on_loop([&] {
    for (const std::string message : {"a", "", "c"})
      opened->write(blob{message});
    opened->close_writes();
  });
  auto& served = server.accept();
  while (const auto message = server.read(served))
    EXPECT_TRUE(server.write(served, *message));
  server.finish(served, {grpc::NOT_FOUND, "gone"});
  EXPECT_EQ(ended.get().code, grpc_code::not_found);
  EXPECT_EQ(received, (std::vector<std::string>{"a", "", "c"}));
  EXPECT_EQ(written, 3);
}

TEST_F(grpc_channel_test, sends_more_than_the_socket_holds_and_reads_a_compressed_response) {
  on_loop([&] {
    channels =
      make_grpc_channels(loop, std::vector{server.address()}, {.max_request_bytes = 4 << 20});
  });
  const std::string large(4'000'000, 'x');
  auto response = call({}, large);
  auto& served = server.accept();
  served.context.set_compression_algorithm(GRPC_COMPRESS_GZIP);
  EXPECT_TRUE(server.read(served) == large);
  EXPECT_TRUE(server.write(served, large));
  server.finish(served);
  EXPECT_TRUE(response.get().second == large);
}

TEST_F(grpc_channel_test, call_outlives_its_channel) {
  auto response = call({});
  on_loop([&] { channels.clear(); });
  auto& served = server.accept();
  EXPECT_TRUE(server.write(served, "a"));
  server.finish(served);
  EXPECT_EQ(response.get().second, "a");
}

TEST_F(grpc_channel_test, can_be_destroyed_at_any_stage_of_connecting) {
  for (int turns = 0; turns < 100; ++turns) {
    on_loop([&] {
      channels.clear();
      channels = make_grpc_channels(loop, std::vector{server.address()}, {});
    });
    for (int i = 0; i < turns; ++i)
      on_loop([&] { channels[0]->connect(); });
  }
}

TEST_F(grpc_channel_test, paused_stream_blocks_the_server_and_loses_nothing) {
  auto ended = open();
  on_loop([&] { opened->pause(); });
  auto& served = server.accept();
  constexpr std::size_t limit = 1000; // 100 MB
  std::vector<std::string> sent;
  do
    sent.push_back(std::to_string(1'000'000'000 + sent.size()));
  while (server.write(served, sent.back() + std::string(100'000, 'x'), 200ms)
         && sent.size() < limit);
  ASSERT_LT(sent.size(), limit);
  on_loop([&] {
    EXPECT_TRUE(received.empty());
    opened->resume();
  });
  EXPECT_EQ(server.wait(1min), true);
  server.finish(served);
  EXPECT_TRUE(ended.get().ok());
  EXPECT_EQ(received, sent);
}

TEST_F(grpc_channel_test, can_be_destroyed_from_a_callback_with_calls_in_flight) {
  std::promise<void> destroyed;
  on_message = [&](std::string_view) {
    operations.clear();
    opened.reset();
    channels.clear();
    destroyed.set_value();
  };
  auto ended = open();
  auto& served = server.accept();
  std::vector<std::future<result>> responses(100);
  for (auto& response : responses)
    response = call({});
  EXPECT_TRUE(server.write(served, "first"));
  destroyed.get_future().wait();
  close();
  // The handlers were destroyed without a call.
  EXPECT_THROW(ended.get(), std::future_error);
  for (auto& response : responses)
    EXPECT_THROW(response.get(), std::future_error);
}

} // namespace
} // namespace troupe::clients
