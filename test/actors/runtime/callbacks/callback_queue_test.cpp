#include "actors/runtime/callbacks/callback_queue.hpp"
#include "actors/runtime/callbacks/lifecycle_callbacks.hpp"
#include "test/support/gate.hpp"

#include <array>
#include <atomic>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <stdexcept>
#include <thread>
#include <troupe/log.hpp>
#include <vector>

namespace troupe {
namespace {

struct recording_queue : callback_queue {
  void on_exception(const std::string& text) override {
    calls.push_back(text);
    throw std::runtime_error{"the handler throws too"};
  }

  void on_closed() override {
    calls.emplace_back("closed");
  }

  std::vector<std::string> calls;
};

TEST(callback_queues, run_tasks_in_order_and_one_at_a_time) {
  const auto queue = std::make_shared<callback_queue>();
  std::array<int, 4> counts{};
  int total = 0;
  std::array<std::jthread, 4> threads;
  for (std::size_t sender = 0; sender < threads.size(); ++sender)
    threads[sender] = std::jthread{[&, sender] {
      for (int i = 0; i < 1000; ++i)
        queue->post([&, sender, i] {
          EXPECT_EQ(counts[sender]++, i);
          ++total;
        });
    }};
  threads = {};
  queue->flush();
  EXPECT_EQ(total, 4000);
}

TEST(callback_queues, survive_any_exception) {
  const auto queue = std::make_shared<recording_queue>();
  queue->post([] { throw std::runtime_error{"bad setting"}; });
  queue->post([] { throw 7; });
  queue->flush();
  EXPECT_THAT(queue->calls, testing::ElementsAre("bad setting", testing::HasSubstr("not a std::")));
}

TEST(callback_queues, keep_the_callbacks_until_the_task_that_closed_them_returns) {
  const auto queue = std::make_shared<recording_queue>();
  queue->post([&] {
    queue->post([&] { queue->calls.emplace_back("queued"); });
    queue->close();
    queue->post([&] { queue->calls.emplace_back("late"); });
    queue->calls.emplace_back("returning");
    throw std::runtime_error{"only logged"};
  });
  queue->flush();
  queue->close();
  EXPECT_THAT(queue->calls, testing::ElementsAre("returning", "closed"));
}

TEST(callback_queues, make_no_call_after_a_concurrent_close) {
  for (int round = 0; round < 500; ++round) {
    const auto queue = std::make_shared<recording_queue>();
    const std::jthread sender{[&] {
      for (int i = 0; i < 20; ++i)
        queue->post([&] { queue->calls.emplace_back("task"); });
    }};
    std::this_thread::yield();
    queue->close();
    EXPECT_EQ(queue->calls.back(), "closed");
  }
}

TEST(callback_queues, second_close_waits_until_the_captures_are_destroyed) {
  test::gate entered, returned;
  std::shared_ptr<lifecycle_callbacks> queue;
  const auto destroy = [&](void*) {
    queue->close();
    entered.open();
    EXPECT_FALSE(returned.wait(std::chrono::milliseconds{50}));
  };
  queue = std::make_shared<lifecycle_callbacks>(
    [capture = std::shared_ptr<void>{nullptr, destroy}](auto&) {});
  const std::jthread first{[&] { queue->close(); }};
  EXPECT_TRUE(entered.wait());
  queue->close();
  returned.open();
}

TEST(callback_queues, flush_the_log_before_on_fatal_and_on_removed) {
  for (const bool is_fatal : {true, false}) {
    test::gate reported;
    log_to_callback(log_level::error,
                    [&](auto&) { EXPECT_FALSE(reported.wait(std::chrono::milliseconds{30})); });
    const auto queue = std::make_shared<lifecycle_callbacks>([&](auto&) { reported.open(); },
                                                             [&] { reported.open(); });
    log::error("the last record");
    is_fatal ? queue->report_fatal("a test") : queue->report_removal();
    queue->finish();
    log_to_outputs(log_level::info);
  }
}

TEST(callback_queues, add_threads_up_to_the_limit_which_does_not_delay_on_fatal) {
  test::gate full, exceeded, released;
  std::atomic<unsigned> started = 0;
  std::vector<std::shared_ptr<callback_queue>> queues(1000);
  for (auto& queue : queues) {
    queue = std::make_shared<callback_queue>();
    queue->post([&] {
      if (const auto number = ++started; number >= callback_queue::max_threads)
        (number == callback_queue::max_threads ? full : exceeded).open();
      released.wait();
    });
  }
  EXPECT_TRUE(full.wait());
  EXPECT_FALSE(exceeded.wait(std::chrono::milliseconds{50}));
  const auto lifecycle = std::make_shared<lifecycle_callbacks>([&](auto&) { released.open(); });
  lifecycle->report_fatal("a test");
  EXPECT_TRUE(released.wait(std::chrono::seconds{30}));
  released.open();
  lifecycle->finish();
  for (const auto& queue : queues)
    queue->flush();
  EXPECT_EQ(started, queues.size());
}

} // namespace
} // namespace troupe
