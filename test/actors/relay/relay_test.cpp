#include "actors/client/transport/call_of.hpp"
#include "actors/client/transport/connection.hpp"
#include "actors/client/transport/grpc_channel.hpp"
#include "actors/net/port/tcp_socket.hpp"
#include "actors/node/node.hpp"
#include "storage/fs/temporary_directory.hpp"
#include "test/support/deadlines.hpp"

#include <cstdlib>
#include <future>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <troupe/relay.hpp>

namespace troupe {
namespace {

using namespace std::chrono_literals;

/// Records the first event and the end of a subscription.
struct first_event {
  watch::subscriber_callbacks callbacks() const {
    return {.on_events =
              [key = key, seen = false](const watch::watch_events& events) mutable {
                if (!std::exchange(seen, true))
                  key->set_value(std::string{events[0].change.kv.key});
              },
            .on_end = [end = end](const watch::cursor_end& why) { end->set_value(why.error); }};
  }

  std::shared_ptr<std::promise<std::string>> key = std::make_shared<std::promise<std::string>>();
  std::shared_ptr<std::promise<errc>> end = std::make_shared<std::promise<errc>>();
};

template <class Value>
Value await_value(std::promise<Value>& promise) {
  auto future = promise.get_future();
  if (future.wait_for(test::patience()) != std::future_status::ready)
    throw std::runtime_error{"no value within 60 s"};
  return future.get();
}

struct embedded_relay : testing::Test {
  /// Each name is another cluster.
  std::unique_ptr<node> launch_member(const std::string& name, std::uint16_t port = 0) const {
    node_config config;
    config.data_dir = directory / name;
    config.cluster_token = name;
    config.listen_client = {{"127.0.0.1", port}};
    config.listen_peer = {{"127.0.0.1", 0}};
    return node::launch(config);
  }

  static std::string url_of(const node& member) {
    return "http://127.0.0.1:" + std::to_string(member.client_addresses().at(0).port);
  }

  static clients::call_status put(const relay& through, const std::string& key) {
    const auto loop = clients::make_thread_loop();
    std::promise<clients::call_status> result;
    std::unique_ptr<clients::connection> client;
    clients::operation_ptr call;
    loop->post([&] {
      client = std::make_unique<clients::connection>(
        loop,
        clients::make_grpc_channels(loop, dial::parse_addresses(through.endpoints(), false), {}),
        clients::connection_options{});
      etcdserverpb::PutRequest request;
      request.set_key(key);
      call = client->call(request, {.deadline = loop->now() + test::patience()},
                          [&](const auto& status, const auto&) { result.set_value(status); });
    });
    auto status = result.get_future().get();
    loop->post([&] {
      call.reset();
      client.reset();
    });
    loop->stop();
    return status;
  }

  temporary_directory temporary{std::filesystem::temp_directory_path(), "troupe-relay-"};
  std::filesystem::path directory = temporary.path();
  const watch::watch_interest below_a{mvcc::key_range::of("a/", "a0")};
};

TEST_F(embedded_relay, serves_subscribers_through_two_relays_until_shutdown) {
  const auto member = launch_member("one");
  const auto upper = relay::launch({.endpoints = {url_of(*member)}});
  const auto lower = relay::launch({.endpoints = upper->endpoints(),
                                    .prefixes = {"a/"},
                                    .listen_subscription = {{"127.0.0.1", 0}}});
  const first_event received;
  const auto subscription = lower->subscribe(below_a, 2, received.callbacks());
  ASSERT_TRUE(lower->await_ready(test::patience()));
  EXPECT_NE(lower->subscription_addresses().at(0).port, 0);
  EXPECT_EQ(put(*lower, "a/1").message, "");
  EXPECT_EQ(await_value(*received.key), "a/1");
  EXPECT_THROW(lower->subscribe({mvcc::key_range::of("b", "")}, 0, {}), std::invalid_argument);

  lower->shutdown(0ms);
  lower->shutdown(0ms);
  EXPECT_FALSE(lower->await_ready(test::patience()));
}

TEST_F(embedded_relay, ends_subscriptions_when_the_upstream_is_another_cluster) {
  auto member = launch_member("one");
  const auto port = member->client_addresses().at(0).port;
  const auto subject =
    relay::launch({.endpoints = {url_of(*member)}, .listen_subscription = {{"127.0.0.1", 0}}});
  ASSERT_TRUE(subject->await_ready(test::patience()));
  const first_event before;
  const auto first = subject->subscribe(below_a, 2, before.callbacks());
  EXPECT_EQ(put(*subject, "a/1").message, "");
  EXPECT_EQ(await_value(*before.key), "a/1");

  member.reset();
  member = launch_member("two", port);
  EXPECT_EQ(await_value(*before.end), errc::unhealthy);
  const first_event after;
  const auto second = subject->subscribe(below_a, 2, after.callbacks());
  ASSERT_TRUE(subject->await_ready(test::patience()));
  EXPECT_EQ(put(*subject, "a/2").message, "");
  EXPECT_EQ(await_value(*after.key), "a/2");
}

TEST_F(embedded_relay, launch_explains_an_invalid_configuration) {
  const auto taken = listen_tcp({"127.0.0.1", 0}, {});
  const listen_address used{"127.0.0.1", local_end(taken.get()).port};
  const std::vector<std::string> endpoints{"unix://" + (directory / "absent").string()};
  const std::pair<relay_config, std::string> cases[] = {
    {{}, "endpoints must not be empty"},
    {{.endpoints = {"http://host"}}, "expected host:port"},
    {{.endpoints = endpoints, .listen_client = {used}}, "Address already in use"},
    {{.endpoints = endpoints, .listen_subscription = {used}}, "Address already in use"},
    {{.endpoints = endpoints, .listen_subscription = {{"0.0.0.0", 0}}}, "only loopback"},
    {{.endpoints = endpoints, .listen_client = {{"127.0.0.1", 0, true}}}, "needs a certificate"},
    {{.endpoints = endpoints, .upstream_tls = {.ca = directory / "absent"}}, "absent"},
    {{.endpoints = endpoints, .memory_budget_bytes = 1}, "at least 16 MiB"}};
  for (const auto& [config, text] : cases)
    EXPECT_THAT([&config = config] { relay::launch(config); },
                testing::ThrowsMessage<launch_error>(testing::HasSubstr(text)));
}

} // namespace
} // namespace troupe
