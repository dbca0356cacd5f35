#include "apps/troupe-lab/cluster/command_options.hpp"

#include <algorithm>
#include <gtest/gtest.h>

namespace troupe::lab_cluster::draw_tests {
namespace {

using namespace std::chrono_literals;

fault_script draw_100_seeds(const std::vector<std::string>& flags) {
  const auto options = read_options(flags).value_or(command_options{});
  fault_script all;
  for (std::uint64_t seed = 1; seed <= 100; ++seed) {
    const auto script = draw_faults(seed, options.kinds, options.span, options.longest);
    EXPECT_EQ(parse_script(print_script(script)), script);
    all.insert(all.end(), script.begin(), script.end());
  }
  return all;
}

TEST(fault_draw, some_faults_outlast_common_timeouts_unless_a_flag_limits_them) {
  EXPECT_GT(std::ranges::count_if(draw_100_seeds({}),
                                  [](const fault& each) { return each.planned_length() >= 20s; }),
            30);
  EXPECT_EQ(std::ranges::max(draw_100_seeds({"--longest=3"}), {}, &fault::lasts).lasts, 3s);
}

TEST(cluster_script, reads_ms_as_lasts_and_prints_the_defaults) {
  EXPECT_EQ(print_script(parse_script("3400 lost_lease ms=65000; 20 stale_member member=busiest")),
            "20 stale_member lasts=3000 member=busiest; 3400 lost_lease lasts=65000");
  EXPECT_THROW(parse_script("0 new_leader ms=1 lasts=2"), std::invalid_argument);
}

TEST(fault_draw, a_kind_can_be_left_out) {
  for (const auto* flag : {"--faults=all,-compaction", "--faults=-compaction"}) {
    const auto all = draw_100_seeds({flag});
    EXPECT_EQ(std::ranges::count(all, fault_kind::compaction, &fault::kind), 0);
    EXPECT_GT(std::ranges::count(all, fault_kind::full_store, &fault::kind), 0);
  }
}

} // namespace
} // namespace troupe::lab_cluster::draw_tests
