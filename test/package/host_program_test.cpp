// Troupe inside a program that has its own CAF messages, signal handling and standard error.

#include "actors/watch/remote_subscription.hpp"

#include <arpa/inet.h>
#include <atomic>
#include <caf/all.hpp>
#include <caf/io/middleman.hpp>
#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <future>
#include <gtest/gtest.h>
#include <string>
#include <sys/socket.h>
#include <troupe/troupe.hpp>
#include <unistd.h>
#include <vector>

namespace host {

struct order {
  std::string item;
};

template <class Inspector>
typename Inspector::result_type inspect(Inspector& f, order& x) {
  return f(caf::meta::type_name("order"), x.item);
}

} // namespace host

CAF_BEGIN_TYPE_ID_BLOCK(host, first_custom_type_id)
CAF_ADD_TYPE_ID(host, (host::order))
CAF_END_TYPE_ID_BLOCK(host)

namespace host {
namespace {

using namespace std::chrono_literals;

/// Stores each order, and responds with it once it is written.
caf::behavior shop(caf::event_based_actor* self, const troupe::client_actor& store) {
  return {[=](const order& wanted) {
    auto response = self->make_response_promise<order>();
    self->request(store, caf::infinite, troupe::kv::put{"order", wanted.item})
      .then([=](const troupe::kv::put_result&) mutable { response.deliver(wanted); },
            [=](const caf::error& error) mutable { response.deliver(error); });
    return response;
  }};
}

struct host_config : caf::actor_system_config {
  host_config() {
    add_message_types<caf::id_block::host>();
    troupe::watch::prepare_subscriptions(*this);
  }
};

TEST(host_program, own_type_id_block_works_beside_the_client_and_remote_subscriptions) {
  troupe::disable_log();
  std::promise<std::string> watched;
  const auto cluster = troupe::cluster::launch(
    {.members = 1, .configure = [](std::size_t, troupe::node_config& config) {
       config.listen_subscription = {{"127.0.0.1", 0}};
     }});

  host_config server_config;
  caf::actor_system server{server_config};
  const auto seller = server.spawn(shop, troupe::spawn_client(server, cluster->connect()));
  const auto port = server.middleman().publish(seller, 0, "127.0.0.1");
  ASSERT_TRUE(port);

  host_config buyer_config;
  caf::actor_system buyer{buyer_config};
  const auto subscription_port = cluster->member(0).subscription_addresses().at(0).port;
  const auto subscription = troupe::watch::subscribe(
    buyer, troupe::watch::connect(buyer, "127.0.0.1", subscription_port),
    {.key = "order", .start_revision = 1}, {.on_changes = [&](const troupe::changes_v1& changes) {
      watched.set_value(changes.events.at(0).kv.value);
    }});
  const auto remote_seller = buyer.middleman().remote_actor("127.0.0.1", *port);
  ASSERT_TRUE(remote_seller);

  const caf::scoped_actor self{buyer};
  self->request(*remote_seller, 60s, order{"tea"})
    .receive([](const order& confirmed) { EXPECT_EQ(confirmed.item, "tea"); },
             [&](const caf::error& error) { ADD_FAILURE() << buyer.render(error); });
  auto value = watched.get_future();
  EXPECT_TRUE(value.wait_for(60s) == std::future_status::ready && value.get() == "tea");
  caf::anon_send_exit(seller, caf::exit_reason::user_shutdown);
}

/// Returns each signal's handler and whether this thread blocks it, and the environment.
std::vector<std::string> process_state() {
  std::vector<std::string> result;
  sigset_t blocked;
  pthread_sigmask(SIG_BLOCK, nullptr, &blocked);
  for (int number = 1; number < NSIG; ++number) {
    struct sigaction action = {};
    sigaction(number, nullptr, &action);
    result.push_back("signal " + std::to_string(number) + ": "
                     + std::to_string(reinterpret_cast<std::uintptr_t>(action.sa_handler))
                     + (sigismember(&blocked, number) == 1 ? " blocked" : ""));
  }
  for (char** variable = environ; *variable != nullptr; ++variable)
    result.emplace_back(*variable);
  return result;
}

/// Sends requests and closes the socket without reading, so that writing the responses fails.
void request_and_close(const troupe::listen_address& to) {
  const int descriptor = socket(AF_INET, SOCK_STREAM, 0);
  const sockaddr_in address{AF_INET, htons(to.port), {htonl(INADDR_LOOPBACK)}};
  ASSERT_EQ(connect(descriptor, reinterpret_cast<const sockaddr*>(&address), sizeof address), 0);
  std::string requests;
  for (int i = 0; i < 10; ++i)
    requests += "GET /metrics HTTP/1.1\r\nHost: localhost\r\n\r\n";
  EXPECT_GT(send(descriptor, requests.data(), requests.size(), MSG_NOSIGNAL), 0);
  close(descriptor);
}

/// Runs a cluster, a relay and clients, and breaks connections of each. Returns the process state
/// while they run.
std::vector<std::string> run_everything() {
  const auto cluster = troupe::cluster::launch(3);
  const auto relay = troupe::relay::launch({.endpoints = cluster->endpoints()});
  EXPECT_TRUE(relay->await_ready(60s));
  const auto remote = troupe::client::connect({.endpoints = relay->endpoints()});
  auto watch = remote.watch("key");

  request_and_close(relay->client_addresses().at(0));
  request_and_close(cluster->member(0).client_addresses().at(0));
  cluster->stop(cluster->leader());
  cluster->connect(cluster->leader()).put("key", "value");
  EXPECT_EQ(watch.next(60s).value().events.at(0).current.value, "value");
  return process_state();
}

TEST(host_program, signal_handling_and_environment_are_unchanged) {
  troupe::disable_log();
  std::signal(SIGPIPE, SIG_DFL);
  const auto before = process_state();
  EXPECT_EQ(run_everything(), before);
  EXPECT_EQ(process_state(), before);
}

TEST(host_program, nothing_is_printed_and_no_file_is_left_when_a_callback_takes_the_log) {
  const auto previous = std::filesystem::current_path();
  auto directory = (std::filesystem::temp_directory_path() / "troupe-host-XXXXXX").string();
  ASSERT_NE(mkdtemp(directory.data()), nullptr);
  std::filesystem::current_path(directory);
  std::atomic<int> records = 0;
  troupe::capture_dependency_logs();
  troupe::log_to_callback(troupe::log_level::debug, [&](const troupe::log_record&) { ++records; });

  testing::internal::CaptureStdout();
  testing::internal::CaptureStderr();
  EXPECT_NO_THROW(run_everything());
  const auto printed =
    testing::internal::GetCapturedStdout() + testing::internal::GetCapturedStderr();

  troupe::disable_log();
  EXPECT_EQ(printed, "");
  EXPECT_GT(records, 0);
  EXPECT_TRUE(std::filesystem::is_empty(directory));
  std::filesystem::current_path(previous);
  std::filesystem::remove_all(directory);
}

} // namespace
} // namespace host
