#include "actors/apply/quota_guard.hpp"

#include <gtest/gtest.h>

namespace troupe::apply {
namespace {

TEST(quota_guard, reports_a_verdict_at_once) {
  troupepb::Quota limits;
  limits.set_prefix("a/");
  limits.set_max_keys(1);
  quota_guard guard;
  guard.on(quota::quota_state{
    std::make_shared<quota::quota_table>(quota::quota_table::quota_map{{"a/", limits}})});
  const time_point now{};
  ASSERT_NE(guard.take_report(now), nullptr);
  guard.on_verdict("a/", troupepb::QuotaUsage::FULL);
  const auto report = guard.take_report(now);
  ASSERT_NE(report, nullptr);
  EXPECT_EQ(report->folders(0).state(), troupepb::QuotaUsage::FULL);
}

} // namespace
} // namespace troupe::apply
