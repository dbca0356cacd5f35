#include "actors/scheduler/blocking_pool.hpp"
#include "test/actors/scheduler/task_actors.hpp"

#include <array>
#include <future>
#include <gtest/gtest.h>
#include <latch>
#include <memory>
#include <pthread.h>
#include <string>

namespace troupe::inlining::testing {

namespace {

// For a function without arguments, CAF 0.17.6 dereferences a null pointer.
caf::behavior run_pooled_tasks(plain_actor* self, int /*unused*/) {
  return {[self](const task& next) -> caf::delegated<void> {
    next.run(self);
    return {};
  }};
}

class blocking_pool_test : public ::testing::Test {
protected:
  void start(int count, std::chrono::nanoseconds idle_timeout) {
    pool = std::make_shared<blocking_pool>(system, idle_timeout);
    for (int i = 0; i < count; ++i)
      await_idle(members.emplace_back(pool->spawn(run_pooled_tasks, 0)));
  }

  /// Returns once all members have been inside a handler at the same time.
  void block_all() {
    const auto all = std::make_shared<std::latch>(members.size() + 1);
    for (const auto& member : members)
      post(nullptr, member, [all](auto*) { all->arrive_and_wait(); });
    all->arrive_and_wait();
  }

  void TearDown() override {
    for (const auto& member : members)
      post(nullptr, member, [](auto* self) { self->quit(); });
  }

  caf::actor_system_config config;
  // ThreadSanitizer cannot see the atomics of the default policy, work stealing.
  caf::actor_system system{config.set("scheduler.policy", caf::atom("sharing"))};
  std::shared_ptr<blocking_pool> pool;
  std::vector<caf::actor> members;
};

TEST_F(blocking_pool_test, no_member_waits_for_another_and_idle_threads_end) {
  start(8, std::chrono::milliseconds{1});
  for (int round = 0; round < 20; ++round) {
    block_all();
    while (pool->threads() > 1)
      std::this_thread::yield();
    EXPECT_EQ(pool->threads(), 1U);
  }
}

TEST_F(blocking_pool_test, reuses_idle_threads_and_ends_them_with_its_last_member) {
  start(4, std::chrono::hours{1});
  for (int round = 0; round < 200; ++round)
    block_all();
  EXPECT_LT(pool->threads(), 100U);
}

TEST_F(blocking_pool_test, a_member_runs_on_the_pool_whoever_wakes_it) {
  start(1, std::chrono::hours{1});
  task_system other;
  std::promise<std::string> thread_name;
  post(nullptr, other.actor(actor_class::client), [&](auto* sender) {
    post(sender, members.front(), [&](auto*) {
      std::array<char, 16> name{};
      pthread_getname_np(pthread_self(), name.data(), name.size());
      thread_name.set_value(name.data());
    });
  });
  EXPECT_EQ(thread_name.get_future().get(), "troupe-pool");
  await_idle(members.front());
}

} // namespace

} // namespace troupe::inlining::testing
