#include "actors/client/transport/grpc_calls.hpp"

#include <algorithm>
#include <deque>
#include <grpcpp/client_context.h>
#include <mutex>
#include <optional>
#include <pthread.h>

namespace troupe::clients {

namespace {

/// The tag of an operation in the completion queue.
class completion {
public:
  /// Runs on the poller's thread.
  virtual void complete(bool ok) = 0;

protected:
  ~completion() = default;
};

const std::string& path_of(rpc_method method) {
  static const auto* const paths = [] {
    auto* all = new std::vector<std::string>; // never freed: a client may outlive static objects
    for (const auto& shape : rpc_shapes())
      all->push_back("/" + std::string{shape.service} + "/" + std::string{shape.name});
    return all;
  }();
  return (*paths)[static_cast<std::size_t>(method)];
}

bool is_printable(std::string_view text) {
  return std::ranges::all_of(text, [](char c) { return c >= ' ' && c <= '~'; });
}

bool is_metadata_key(std::string_view key) {
  return !key.empty() && !key.starts_with("grpc-")
         && key.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-_.") == key.npos;
}

call_status unsent(grpc_code code, std::string message) {
  return {.code = code, .message = std::move(message), .not_executed = true};
}

/// Sets the deadline and the metadata. Refuses metadata on which gRPC would abort the process.
call_status configure(grpc::ClientContext& context, const call_headers& headers, time_point now) {
  if (!is_printable(headers.token))
    return unsent(grpc_code::invalid_argument, "the token is not printable ASCII");
  for (const auto& [key, value] : headers.metadata) {
    if (!is_metadata_key(key))
      return unsent(grpc_code::invalid_argument,
                    "a metadata key may contain only a-z, 0-9, '-', '_' and '.', and must not "
                    "start with \"grpc-\"");
    if (!key.ends_with("-bin") && !is_printable(value))
      return unsent(grpc_code::invalid_argument,
                    "the value of the metadata key \"" + key + "\" is not printable ASCII");
    context.AddMetadata(key, value);
  }
  if (!headers.token.empty())
    context.AddMetadata("token", headers.token);
  if (headers.require_leader)
    context.AddMetadata("hasleader", "true");
  if (headers.deadline != time_point::max()) {
    const auto left = std::max(headers.deadline, now) - now;
    context.set_deadline(
      gpr_time_add(gpr_now(GPR_CLOCK_MONOTONIC), gpr_time_from_nanos(left.count(), GPR_TIMESPAN)));
  }
  return {};
}

call_status to_call_status(const grpc::Status& status) {
  if (status.ok())
    return {};
  const bool known = status.error_code() > 0 && status.error_code() <= grpc::UNAUTHENTICATED;
  call_status result{known ? static_cast<grpc_code>(status.error_code()) : grpc_code::unknown,
                     status.error_message()};
  // gRPC has only these texts to say that the call had no connection, or that the server sent
  // REFUSED_STREAM.
  result.not_executed = result.code == grpc_code::unavailable
                        && (result.message.starts_with("failed to connect to all addresses")
                            || result.message.starts_with("DNS resolution failed")
                            || result.message == "Received RST_STREAM with error code 7");
  return result;
}

grpc::ByteBuffer to_buffer(const blob& bytes) {
  const grpc::Slice slice{bytes.view().data(), bytes.size()};
  return {&slice, 1};
}

/// Copies the bytes out of `buffer`, and clears it.
blob take_bytes(grpc::ByteBuffer& buffer) {
  grpc::Slice slice;
  if (!buffer.TrySingleSlice(&slice).ok() && !buffer.DumpToSingleSlice(&slice).ok())
    return {};
  buffer.Clear();
  return blob::copy_of({reinterpret_cast<const char*>(slice.begin()), slice.size()});
}

/// A unary call. It stays alive until gRPC completes it, even if its operation is destroyed.
class unary_state final : public completion, public std::enable_shared_from_this<unary_state> {
public:
  unary_state(event_loop& loop, response_handler done) : loop_{&loop}, done_{std::move(done)} {}

  void start(const grpc_route& route, const call_headers& headers, const blob& request) {
    result_ = configure(context_, headers, route.loop.now());
    if (request.size() > route.max_request_bytes)
      result_ = unsent(grpc_code::resource_exhausted,
                       "Sent message larger than max (" + std::to_string(request.size()) + " vs. "
                         + std::to_string(route.max_request_bytes) + ")");
    if (!result_.ok()) {
      post_result(shared_from_this());
      return;
    }
    self_ = shared_from_this();
    // The reader lives in the call's arena, which the context owns.
    const auto reader = route.stub.PrepareUnaryCall(&context_, path_of(headers.method),
                                                    to_buffer(request), &route.queue);
    reader->StartCall();
    reader->Finish(&buffer_, &status_, static_cast<completion*>(this));
  }

  void cancel() {
    if (delivered_)
      return;
    {
      const std::lock_guard lock{mutex_};
      loop_ = nullptr;
    }
    done_ = nullptr;
    context_.TryCancel();
  }

private:
  void complete(bool) override {
    result_ = to_call_status(status_);
    if (result_.ok() && !buffer_.Valid())
      result_ = {grpc_code::internal, "the server ended the call without a response"};
    else if (result_.ok())
      response_ = take_bytes(buffer_);
    post_result(std::exchange(self_, nullptr));
  }

  void post_result(const std::shared_ptr<unary_state>& self) {
    const std::lock_guard lock{mutex_};
    if (loop_ != nullptr)
      std::exchange(loop_, nullptr)->post([self] { self->deliver(); });
  }

  void deliver() {
    {
      // The callback may destroy the loop, which the poller uses until it releases the mutex.
      const std::lock_guard lock{mutex_};
    }
    delivered_ = true;
    if (done_)
      std::exchange(done_, nullptr)(result_, response_);
  }

  grpc::ClientContext context_;
  grpc::ByteBuffer buffer_;
  grpc::Status status_;
  call_status result_;
  blob response_;
  std::shared_ptr<unary_state> self_; // while gRPC holds the tag
  std::mutex mutex_;                  // guards `loop_`
  event_loop* loop_;                  // null once the result is posted or unwanted
  response_handler done_;             // loop only, like `delivered_`
  bool delivered_ = false;
};

class unary_operation final : public operation {
public:
  explicit unary_operation(std::shared_ptr<unary_state> state) : state_{std::move(state)} {}

  ~unary_operation() override {
    state_->cancel();
  }

private:
  std::shared_ptr<unary_state> state_;
};

/// A stream. The poller starts the next read or write without waiting for the loop. The state stays
/// alive until gRPC has completed all steps, even if its operation is destroyed.
class stream_state final : public std::enable_shared_from_this<stream_state> {
public:
  stream_state(event_loop& loop, stream_handlers handlers)
      : loop_{&loop}, handlers_{std::move(handlers)} {}

  void start(const grpc_route& route, const call_headers& headers) {
    const std::lock_guard lock{mutex_};
    if (auto refusal = configure(context_, headers, route.loop.now()); !refusal.ok()) {
      result_ = std::move(refusal);
      post_delivery();
      return;
    }
    call_ = route.stub.PrepareCall(&context_, path_of(headers.method), &route.queue);
    call_->StartCall(begin(start_));
  }

  void write(blob message) {
    const std::lock_guard lock{mutex_};
    if (!close_wanted_ && !writes_ended_ && !result_)
      outbox_.push_back(std::move(message));
    start_steps();
  }

  void close_writes() {
    const std::lock_guard lock{mutex_};
    close_wanted_ = true;
    start_steps();
  }

  void set_paused(bool paused) {
    paused_ = paused;
    const std::lock_guard lock{mutex_};
    if (!paused && !inbox_.empty())
      post_delivery();
  }

  void cancel() {
    {
      const std::lock_guard lock{mutex_};
      loop_ = nullptr;
    }
    context_.TryCancel();
    if (!delivering_)
      handlers_ = {};
  }

private:
  /// No read is started while the inbox holds this much, so the HTTP/2 window closes.
  static constexpr std::size_t read_ahead_bytes = 256 * 1024;
  /// Counted for each message besides its size.
  static constexpr std::size_t message_overhead_bytes = 128;

  /// One of the gRPC operations of a stream, each of which runs at most once at a time.
  struct step final : completion {
    using handler = void (stream_state::*)(bool ok);

    step(stream_state* owner, handler on_done) : owner{owner}, on_done{on_done} {}

    void complete(bool ok) override {
      owner->complete(*this, ok);
    }

    stream_state* owner;
    handler on_done;
    bool running = false;
  };

  /// Marks a step as running and returns its tag.
  completion* begin(step& which) {
    which.running = true;
    if (self_ == nullptr)
      self_ = shared_from_this();
    return &which;
  }

  void complete(step& which, bool ok) {
    std::shared_ptr<stream_state> self; // released after the mutex
    const std::lock_guard lock{mutex_};
    which.running = false;
    (this->*which.on_done)(ok);
    start_steps();
    if (!read_.running && !write_.running && !finish_.running)
      self = std::move(self_);
  }

  void on_started(bool ok) {
    reads_ended_ = !ok;
  }

  void on_read(bool ok) {
    reads_ended_ = !ok;
    if (!ok)
      return;
    inbox_.push_back(take_bytes(buffer_));
    inbox_bytes_ += inbox_.back().size() + message_overhead_bytes;
    post_delivery();
  }

  void on_written(bool ok) {
    if (!ok) {
      writes_ended_ = true;
      outbox_.clear();
    } else if (!writes_ended_) {
      ++unreported_writes_;
      post_delivery();
    }
  }

  void on_finished(bool) {
    result_ = to_call_status(status_);
    post_delivery();
  }

  void start_steps() {
    if (loop_ == nullptr || start_.running || finish_.running || result_)
      return;
    if (reads_ended_) {
      if (!write_.running)
        call_->Finish(&status_, begin(finish_));
      return;
    }
    if (!read_.running && inbox_bytes_ < read_ahead_bytes)
      call_->Read(&buffer_, begin(read_));
    if (write_.running || writes_ended_)
      return;
    if (!outbox_.empty()) {
      call_->Write(to_buffer(outbox_.front()), begin(write_));
      outbox_.pop_front();
    } else if (close_wanted_) {
      writes_ended_ = true;
      call_->WritesDone(begin(write_));
    }
  }

  void post_delivery() {
    if (loop_ != nullptr && !std::exchange(delivery_posted_, true))
      loop_->post([self = shared_from_this()] { self->deliver(); });
  }

  /// Runs the callbacks for what has arrived so far. Later arrivals post another task.
  void deliver() {
    std::unique_lock lock{mutex_};
    delivery_posted_ = false;
    delivering_ = true;
    const auto unlocked = [&](const auto& callback, const auto&... arguments) {
      lock.unlock();
      callback(arguments...);
      lock.lock();
    };
    auto messages = inbox_.size();
    auto writes = std::exchange(unreported_writes_, 0);
    for (; writes > 0 && loop_ != nullptr && handlers_.on_written; --writes)
      unlocked(handlers_.on_written);
    for (; messages > 0 && loop_ != nullptr && !paused_; --messages) {
      const auto message = std::move(inbox_.front());
      inbox_.pop_front();
      inbox_bytes_ -= message.size() + message_overhead_bytes;
      start_steps();
      unlocked(handlers_.on_message, message);
    }
    if (loop_ != nullptr && result_ && inbox_.empty() && unreported_writes_ == 0) {
      loop_ = nullptr;
      unlocked(handlers_.on_end, *result_);
    }
    delivering_ = false;
    const bool over = loop_ == nullptr;
    lock.unlock();
    if (over)
      std::exchange(handlers_, {});
  }

  grpc::ClientContext context_;
  std::unique_ptr<grpc::GenericClientAsyncReaderWriter> call_;
  grpc::ByteBuffer buffer_;
  grpc::Status status_;

  std::mutex mutex_;                   // guards the members of this group
  event_loop* loop_;                   // null once no further callback is due
  std::shared_ptr<stream_state> self_; // while a step is running
  step start_{this, &stream_state::on_started};
  step read_{this, &stream_state::on_read};
  step write_{this, &stream_state::on_written};
  step finish_{this, &stream_state::on_finished};
  std::deque<blob> inbox_, outbox_;
  std::size_t inbox_bytes_ = 0;
  std::size_t unreported_writes_ = 0;
  bool close_wanted_ = false;
  bool writes_ended_ = false;
  bool reads_ended_ = false;
  bool delivery_posted_ = false;
  std::optional<call_status> result_;

  // Loop only.
  stream_handlers handlers_;
  bool paused_ = false;
  bool delivering_ = false;
};

class stream_operation final : public stream {
public:
  explicit stream_operation(std::shared_ptr<stream_state> state) : state_{std::move(state)} {}

  ~stream_operation() override {
    state_->cancel();
  }

  void write(blob message) override {
    state_->write(std::move(message));
  }

  void close_writes() override {
    state_->close_writes();
  }

  void pause() override {
    state_->set_paused(true);
  }

  void resume() override {
    state_->set_paused(false);
  }

private:
  std::shared_ptr<stream_state> state_;
};

} // namespace

std::shared_ptr<grpc_poller> grpc_poller::shared() {
  static std::mutex mutex;
  static std::weak_ptr<grpc_poller> current;
  const std::lock_guard lock{mutex};
  auto poller = current.lock();
  if (poller == nullptr)
    current = poller = std::make_shared<grpc_poller>();
  return poller;
}

grpc_poller::grpc_poller()
    : thread_{[this] {
        pthread_setname_np(pthread_self(), "troupe-grpc");
        void* tag = nullptr;
        for (bool ok = false; queue_.Next(&tag, &ok);)
          static_cast<completion*>(tag)->complete(ok);
      }} {}

grpc_poller::~grpc_poller() {
  queue_.Shutdown();
  thread_.join();
}

operation_ptr start_grpc_call(const grpc_route& route, const call_headers& headers,
                              const blob& request, response_handler done) {
  auto state = std::make_shared<unary_state>(route.loop, std::move(done));
  state->start(route, headers, request);
  return std::make_unique<unary_operation>(std::move(state));
}

stream_ptr open_grpc_stream(const grpc_route& route, const call_headers& headers,
                            stream_handlers handlers) {
  auto state = std::make_shared<stream_state>(route.loop, std::move(handlers));
  state->start(route, headers);
  return std::make_unique<stream_operation>(std::move(state));
}

} // namespace troupe::clients
