// Tokens travel at random among the actors of three systems, on every kind of thread. The actors'
// states are plain memory, so ThreadSanitizer reports any hand-over without synchronization.

#include "test/actors/scheduler/task_actors.hpp"

#include <atomic>
#include <cstdint>
#include <deque>
#include <gtest/gtest.h>
#include <map>
#include <random>
#include <semaphore.h>
#include <set>

namespace troupe::inlining::testing {

namespace {

/// The `std::counting_semaphore` of libstdc++ 12 can lose wake-ups.
class semaphore {
public:
  explicit semaphore(unsigned count) {
    sem_init(&state_, 0, count);
  }

  void acquire() {
    while (sem_wait(&state_) != 0) {
    }
  }

  void release() {
    sem_post(&state_);
  }

private:
  sem_t state_{};
};

struct station {
  caf::actor handle;
  actor_class with_class = actor_class::scheduled;
  bool is_broker = false;
  /// Relaxed, so that it hides no race.
  std::atomic<bool> running = false;
  std::minstd_rand random;
  /// Message counts, by the index of the other station.
  std::map<std::size_t, std::uint64_t> sent;
  std::map<std::size_t, std::uint64_t> received;
  std::set<std::thread::id> threads;
  std::uint64_t handled = 0;
  std::uint64_t overlaps = 0;
  std::uint64_t reordered = 0;
};

class token_network {
public:
  explicit token_network(const limits& bounds)
      : core_(bounds, thread_kind::general, 3), port_(bounds), peer_(bounds, thread_kind::peer_io) {
    for (int i = 0; i < 3; ++i)
      for (const auto with_class : {actor_class::client, actor_class::raft})
        add(core_.actor(with_class)).with_class = with_class;
    add(peer_.actor(actor_class::raft)).with_class = actor_class::raft;
    add(core_.actor(actor_class::scheduled));
    add(core_.owner());
    add(core_.owner());
    add(port_.broker()).is_broker = true;
    add(peer_.broker()).is_broker = true;
  }

  token_network(const token_network&) = delete;
  token_network& operator=(const token_network&) = delete;

  ~token_network() {
    stop();
    for (auto& one : stations_)
      one.handle = nullptr;
  }

  /// Thread-safe. `arrived` is released after the last hop.
  void start_token(std::size_t number, int hops, semaphore& arrived) {
    const auto at = number % stations_.size();
    post(nullptr, stations_[at].handle,
         [=, this, &arrived](auto* self) { visit(self, at, hops, arrived); });
  }

  /// Ends the actors, with whatever is in their mailboxes.
  void stop() {
    core_.stop_actors();
    port_.stop_actors();
    peer_.stop_actors();
  }

  const std::deque<station>& stations() const {
    return stations_;
  }

private:
  station& add(caf::actor handle) {
    auto& added = stations_.emplace_back();
    added.handle = std::move(handle);
    added.random.seed(stations_.size());
    return added;
  }

  void visit(caf::scheduled_actor* self, std::size_t at, int hops, semaphore& arrived) {
    auto& here = stations_[at];
    here.overlaps += here.running.exchange(true, std::memory_order_relaxed) ? 1 : 0;
    here.threads.insert(std::this_thread::get_id());
    if (hops > 0) {
      const auto to = here.random() % stations_.size();
      // A broker that has exited keeps its mailbox, so messages between brokers would leak both.
      const bool named = here.random() % 2 == 0 && !(here.is_broker && stations_[to].is_broker);
      post(named ? self : nullptr, stations_[to].handle,
           [=, this, &arrived, number = ++here.sent[to]](auto* receiver) {
             auto& there = stations_[to];
             there.reordered += ++there.received[at] == number ? 0 : 1;
             visit(receiver, to, hops - 1, arrived);
           });
    } else {
      arrived.release();
    }
    // After the send, which must not have run this actor again.
    ++here.handled;
    here.running.store(false, std::memory_order_relaxed);
  }

  std::deque<station> stations_;
  task_system core_;
  task_system port_;
  task_system peer_;
};

void expect_rules_kept(const token_network& network) {
  std::set<std::thread::id> io_threads;
  for (const auto& one : network.stations())
    if (one.is_broker) {
      EXPECT_LE(one.threads.size(), 1U);
      io_threads.insert(one.threads.begin(), one.threads.end());
    }
  for (const auto& one : network.stations()) {
    EXPECT_EQ(one.overlaps, 0U);
    EXPECT_EQ(one.reordered, 0U);
    EXPECT_FALSE(one.threads.contains(std::this_thread::get_id()));
    if (one.with_class != actor_class::scheduled || one.is_broker)
      continue;
    for (const auto thread : io_threads)
      EXPECT_FALSE(one.threads.contains(thread));
  }
}

/// Four threads each keep `in_flight` tokens going.
void run_tokens(const limits& bounds, int in_flight) {
  constexpr int clients = 4;
  constexpr int tokens = 128;
  constexpr int hops = 20;
  std::deque<semaphore> windows;
  token_network network{bounds};
  {
    std::vector<std::jthread> threads;
    threads.reserve(clients);
    for (int i = 0; i < clients; ++i)
      threads.emplace_back([&, &window = windows.emplace_back(in_flight)] {
        for (int token = 0; token < tokens + in_flight; ++token) {
          window.acquire();
          if (token < tokens)
            network.start_token(token, hops, window);
        }
      });
  }
  network.stop();
  expect_rules_kept(network);
  std::uint64_t handled = 0;
  std::size_t most_threads = 0;
  for (const auto& one : network.stations()) {
    handled += one.handled;
    most_threads = std::max(most_threads, one.threads.size());
  }
  EXPECT_EQ(handled, std::uint64_t{clients} * tokens * (hops + 1));
  EXPECT_GT(most_threads, 1U);
}

TEST(inlining_stress, delivers_every_message_once_and_in_order) {
  for (const auto& bounds : {limits{}, untimed, limits{.steps = 3, .waiting = 2}})
    for (const int in_flight : {1, 32})
      run_tokens(bounds, in_flight);
}

TEST(inlining_stress, shuts_down_while_messages_are_in_flight) {
  constexpr int endless = 1 << 30;
  for (int round = 0; round < 20; ++round) {
    semaphore arrived{0};
    token_network network{limits{}};
    for (int token = 0; token < 16; ++token)
      network.start_token(token, endless, arrived);
    network.start_token(0, round * 5, arrived);
    arrived.acquire();
    network.stop();
    expect_rules_kept(network);
  }
}

} // namespace

} // namespace troupe::inlining::testing
