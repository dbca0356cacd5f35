#include "actors/admission/fairness/round_pipeline.hpp"

#include <gtest/gtest.h>

namespace troupe {
namespace {

using namespace std::chrono_literals;

class round_pipeline_test : public testing::Test {
protected:
  /// Begins as many rounds as are allowed, and returns their count.
  int begin_all() {
    int count = 0;
    for (; pipeline.may_begin(now); ++count)
      pipeline.begin(++last, 0, now);
    return count;
  }

  void confirm_after(std::chrono::nanoseconds delay) {
    pipeline.confirm(last, now += delay, [](int) {});
  }

  round_pipeline<int> pipeline;
  time_point now{100s};
  std::uint64_t last = 0;
};

TEST_F(round_pipeline_test, slow_rounds_overlap_only_once_no_recent_round_was_fast) {
  EXPECT_EQ(begin_all(), 1);
  confirm_after(1ms);
  for (int i = 0; i < 100; ++i) {
    ASSERT_EQ(begin_all(), 1);
    confirm_after(100ms);
  }
  EXPECT_GT(begin_all(), 1);
  confirm_after(1ms);
  EXPECT_EQ(begin_all(), 1);
}

TEST_F(round_pipeline_test, bounds_the_burst_the_rate_and_the_rounds_in_flight) {
  begin_all();
  confirm_after(320ms);
  EXPECT_EQ(begin_all(), 16);
  for (int in_flight = 16; in_flight < 70; ++in_flight) {
    now += 10ms;
    EXPECT_EQ(begin_all(), in_flight < 64 ? 1 : 0);
  }
}

} // namespace
} // namespace troupe
