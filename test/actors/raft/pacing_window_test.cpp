#include "actors/admission/fairness/pacing_window.hpp"

#include <gtest/gtest.h>

namespace troupe {
namespace {

using namespace std::chrono_literals;

/// A path that completes one unit of work per `service_time`, and reports it `delay` later.
struct paced_path : testing::Test {
  /// Keeps up to `clients` units in flight. Returns how many were completed.
  std::uint64_t run_for(std::chrono::milliseconds span, std::size_t clients = 1'000'000) {
    const auto before = completed;
    for (const auto end = now + span; now < end; now += 1ms) {
      while (window.is_open() && window.size() < clients) {
        window.add(completed + due.size() + 1, 1, now);
        free_at = std::max(free_at, now) + service_time;
        due.push_back(free_at + delay);
      }
      for (; !due.empty() && due.front() <= now; due.pop_front())
        ++completed;
      window.complete(completed, now);
    }
    return completed - before;
  }

  pacing_window window{1s, 10, 100'000};
  std::chrono::microseconds service_time = 1ms;
  std::chrono::milliseconds delay = 1ms;
  time_point now;
  time_point free_at;
  std::deque<time_point> due;
  std::uint64_t completed = 0;
};

TEST_F(paced_path, keeps_the_path_full_and_its_latency_at_the_target) {
  for (const auto each : {100us, 10'000us, 1000us}) {
    service_time = each;
    run_for(150s);
    EXPECT_GE(run_for(10s) * each, 9900ms);
    EXPECT_LT(window.latency(), 1150ms);
  }
}

TEST_F(paced_path, fills_a_long_path_within_a_few_round_trips) {
  delay = 200ms;
  run_for(1s);
  EXPECT_GE(run_for(1s), 990U);
}

TEST_F(paced_path, light_load_does_not_open_the_window_for_a_burst) {
  run_for(10s, 5);
  EXPECT_LE(window.limit(), 30U);
}

TEST_F(paced_path, fast_refusals_free_the_window_and_do_not_widen_it) {
  window.add(1, 10, now);
  window.complete(1, now + 1ms, false);
  EXPECT_TRUE(window.is_open());
  EXPECT_EQ(window.limit(), 10U);
}

TEST_F(paced_path, one_fast_burst_does_not_multiply_the_window) {
  service_time = 10ms;
  run_for(10s);
  const auto before = window.limit();
  window.complete(completed + due.size(), now);
  window.add(1'000'000, before, now);
  window.complete(1'000'000, now + 100ms);
  EXPECT_LT(window.limit(), 3 * before);
}

TEST_F(paced_path, starts_from_the_floor_after_a_pause) {
  run_for(10s);
  run_for(5s, 0);
  window.add(completed + 1, 1, now);
  EXPECT_EQ(window.limit(), 10U);
}

} // namespace
} // namespace troupe
