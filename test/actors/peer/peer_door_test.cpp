/// Sockets and handshakes, without actors.

#include "test/actors/peer/member_stand_in.hpp"
#include "test/actors/peer/open_door.hpp"
#include "test/actors/peer/raw_client.hpp"
#include "test/support/deadlines.hpp"

#include <future>
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <poll.h>
#include <random>
#include <sys/resource.h>

namespace troupe::peer {
namespace {

using namespace std::chrono_literals;

TEST(acceptor, lets_in_who_begins_as_a_peer) {
  open_door door;
  auto peer = connect_to(door.address().port);
  auto bytes = opening();
  // In two pieces: less than a header is not a reason to turn somebody away.
  ASSERT_EQ(send(peer.get(), bytes.data(), 10, 0), 10);
  EXPECT_FALSE(door.await_guests(1, 50ms));
  send(peer.get(), bytes.data() + 10, bytes.size() - 10, 0);
  ASSERT_TRUE(door.await_guests(1));
  std::string left(bytes.size(), '\0');
  recv(door.guests.front().from.socket.get(), left.data(), left.size(), 0);
  EXPECT_EQ(left, bytes) << "what was looked at is still there";
}

TEST(acceptor, closes_on_garbage_and_on_silence_within_its_deadline) {
  open_door door;
  open_door short_deadline{nullptr, {}, 500ms};
  auto garbage = connect_to(door.address().port);
  auto silent = connect_to(short_deadline.address().port);
  auto one_byte = connect_to(short_deadline.address().port);
  auto half_open = connect_to(door.address().port);
  std::string request = "GET / HTTP/1.1\r\nHost: troupe\r\n\r\n.....";
  send(garbage.get(), request.data(), request.size(), 0);
  send(one_byte.get(), "\1", 1, 0);
  send(half_open.get(), "\1", 1, 0);
  shutdown(half_open.get(), SHUT_WR);
  EXPECT_TRUE(is_closed(garbage));
  EXPECT_TRUE(is_closed(half_open));
  auto cpu = cpu_used();
  EXPECT_TRUE(is_closed(silent));
  EXPECT_TRUE(is_closed(one_byte));
  EXPECT_LT(cpu_used() - cpu, 100ms) << "who waits for them does not spin";
  EXPECT_EQ(door.count() + short_deadline.count(), 0u);
}

TEST(acceptor, an_address_has_no_more_newcomers_than_it_may) {
  open_door door{nullptr, {.in_total = 20, .per_address = 4}};
  std::vector<unique_socket> silent;
  for (int i = 0; i < 4; ++i)
    silent.push_back(connect_to(door.address().port));
  auto deadline = std::chrono::steady_clock::now() + test::patience();
  while (door.room->taken() < 4 && std::chrono::steady_clock::now() < deadline)
    std::this_thread::yield();
  ASSERT_EQ(door.room->taken(), 4u);
  EXPECT_TRUE(is_closed(connect_to(door.address().port)));
  EXPECT_FALSE(is_closed(silent.front(), 0ms)) << "those inside stay";
}

TEST(acceptor, without_descriptors_it_rests_and_then_goes_on) {
#ifdef __SANITIZE_ADDRESS__
  GTEST_SKIP() << "the undefined behaviour sanitizer needs descriptors to look at objects";
#endif
  open_door door;
  rlimit limit{};
  getrlimit(RLIMIT_NOFILE, &limit);
  auto before = limit;
  std::vector<unique_socket> waiting;
  for (int i = 0; i < 4; ++i)
    waiting.emplace_back(socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
  // None above those that are open now.
  limit.rlim_cur = static_cast<rlim_t>(waiting.back().get()) + 1;
  setrlimit(RLIMIT_NOFILE, &limit);
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(door.address().port);
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  auto bytes = opening();
  for (auto& socket : waiting) {
    connect(socket.get(), reinterpret_cast<const sockaddr*>(&address), sizeof address);
    send(socket.get(), bytes.data(), bytes.size(), 0);
  }
  auto cpu = cpu_used();
  std::this_thread::sleep_for(300ms);
  EXPECT_LT(cpu_used() - cpu, 100ms);
  EXPECT_EQ(door.count(), 0u);
  setrlimit(RLIMIT_NOFILE, &before);
  EXPECT_TRUE(door.await_guests(4));
}

TEST(acceptor, random_bytes_open_nothing) {
  open_door door{nullptr, {}, 200ms};
  std::mt19937 random{5};
  for (int i = 0; i < 300; ++i) {
    auto client = connect_to(door.address().port);
    auto bytes = random_bytes(random, random() % 200);
    if (!bytes.empty() && bytes[0] == 1)
      bytes[0] = 2;
    send(client.get(), bytes.data(), bytes.size(), MSG_NOSIGNAL);
  }
  auto peer = connect_to(door.address().port);
  auto bytes = opening();
  auto sent = send(peer.get(), bytes.data(), bytes.size(), MSG_NOSIGNAL);
  // The address may have too many guests for another 200 ms.
  while (!door.await_guests(1, 100ms)) {
    peer = connect_to(door.address().port);
    sent = send(peer.get(), bytes.data(), bytes.size(), MSG_NOSIGNAL);
  }
  EXPECT_GT(sent, 0);
  EXPECT_EQ(door.count(), 1u);
}

bool has_ipv6_loopback() {
  try {
    listen_on({"::1", 0});
    return true;
  } catch (const std::system_error&) {
    return false;
  }
}

TEST(listening, on_every_interface_is_for_both_families) {
  for (const std::string every : {"", "0.0.0.0", "::"}) {
    const auto door = listen_on({every, 0});
    const auto port = local_end(door.get()).port;
    const auto caller = connect_to(port);
    ASSERT_TRUE(caller) << every;
    pollfd arrival{door.get(), POLLIN, 0};
    ASSERT_EQ(poll(&arrival, 1, 30'000), 1);
    const unique_socket accepted{accept(door.get(), nullptr, nullptr)};
    EXPECT_EQ(other_end(accepted.get()), local_end(caller.get())) << "as IPv4 writes it";
    std::string why;
    if (has_ipv6_loopback()) {
      EXPECT_TRUE(dial({"::1", port}, nullptr, why)) << every << ": " << why;
    }
  }
}

TEST(dialer, says_why_at_once_when_nobody_listens) {
  unique_socket reserved{listen_on({"127.0.0.1", 0}).release()};
  auto where = local_end(reserved.get());
  reserved = unique_socket{};
  std::string why;
  auto began = std::chrono::steady_clock::now();
  EXPECT_FALSE(dial(where, nullptr, why, {.patience = 60s}));
  EXPECT_NE(why.find("Connection refused"), std::string::npos) << why;
  EXPECT_LT(std::chrono::steady_clock::now() - began, 30s) << "it waited for the timeout";
}

TEST(dialer, the_next_address_gets_its_turn_while_the_first_is_silent) {
  open_door door;
  silent_listener nobody;
  auto silent = nobody.where();
  std::string why;
  dialer way{{{silent, false}, {door.address(), false}},
             {.patience = 60s},
             std::make_shared<real_clock>(),
             nullptr};
  auto began = std::chrono::steady_clock::now();
  auto opened = way.dial(why);
  ASSERT_TRUE(opened) << why;
  EXPECT_EQ(opened->other_end, door.address());
  EXPECT_LT(std::chrono::steady_clock::now() - began, 30s) << "it waited for the timeout";
  // Alone, the silent one costs no more than the patience.
  began = std::chrono::steady_clock::now();
  EXPECT_FALSE(dial(silent, nullptr, why, {.patience = 300ms}));
  EXPECT_LT(std::chrono::steady_clock::now() - began, 30s);
}

TEST(dialer, can_be_cancelled) {
  std::promise<void> asked;
  std::promise<void> release;
  auto blocked = release.get_future().share();
  auto hangs = [&, blocked](const host_and_port&, std::string&) {
    asked.set_value();
    blocked.wait();
    return std::vector<socket_address>{};
  };
  dialer way{{{{"peer.example", 1}, false}},
             {.patience = 60s},
             std::make_shared<real_clock>(),
             nullptr,
             hangs};
  auto done = std::async(std::launch::async, [&] {
    std::string why;
    return way.dial(why).has_value();
  });
  asked.get_future().wait();
  way.cancel();
  EXPECT_EQ(done.wait_for(30s), std::future_status::ready);
  EXPECT_FALSE(done.get());
  release.set_value();
}

TEST(resolver, a_look_up_that_is_late_goes_on_and_the_last_good_answer_counts) {
  struct names {
    std::mutex mutex;
    std::condition_variable changed;
    int asked = 0;
    int answered = 0;
    int may_answer = 1;
  };
  auto state = std::make_shared<names>();
  auto lookup = [state](const host_and_port&, std::string&) {
    std::unique_lock lock{state->mutex};
    ++state->asked;
    state->changed.notify_all();
    state->changed.wait(lock, [&] { return state->answered < state->may_answer; });
    ++state->answered;
    socket_address found;
    found.size = static_cast<socklen_t>(state->answered);
    return std::vector<socket_address>{found};
  };
  resolver it{{"peer.example", 1}, lookup};
  std::string why;
  EXPECT_EQ(it.resolve(30s, why).at(0).size, 1u);
  EXPECT_EQ(it.resolve(20ms, why).at(0).size, 1u) << "the old answer, for the new one is late";
  EXPECT_EQ(it.resolve(20ms, why).at(0).size, 1u);
  std::unique_lock lock{state->mutex};
  state->changed.wait_for(lock, 30s, [&] { return state->asked >= 2; });
  EXPECT_EQ(state->asked, 2) << "one look-up at a time";
  state->may_answer = 10;
  state->changed.notify_all();
  lock.unlock();
  EXPECT_GE(it.resolve(30s, why).at(0).size, 2u);
}

} // namespace
} // namespace troupe::peer
