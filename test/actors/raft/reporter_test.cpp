#include "actors/raft/reporter.hpp"

#include <gtest/gtest.h>

namespace troupe::raft {
namespace {

TEST(reporter, reports_a_recovery_from_a_verdict_of_an_earlier_role) {
  const metrics::meter meter;
  const auto report_in_new_role = [&](member_health health) {
    output step;
    step.health = health;
    reporter{{1}, std::chrono::milliseconds{100}, meter}.on_step(step);
  };
  report_in_new_role({health_cause::apply_stalled, false, false});
  EXPECT_EQ(meter->health.refusing.value(), 1);
  report_in_new_role({});
  EXPECT_EQ(meter->health.refusing.value(), 0);
  EXPECT_EQ(meter->health.cause.value(), 0);
}

} // namespace
} // namespace troupe::raft
