#include "actors/sim/cluster/fault_script.hpp"

#include <algorithm>
#include <gtest/gtest.h>

namespace troupe::sim {
namespace {

using namespace std::chrono_literals;

std::string refusal(std::string_view text) {
  try {
    parse_faults(text);
  } catch (const fault_text_error& error) {
    return error.what();
  }
  return {};
}

TEST(fault_script, what_is_printed_is_read_again) {
  for (std::uint64_t seed = 1; seed <= 200; ++seed) {
    auto script =
      generate_faults(seed, {.nodes = 5, .kinds = all_fault_kinds(), .has_witness = true});
    EXPECT_FALSE(script.empty());
    EXPECT_EQ(parse_faults(print(script)), script) << print(script);
  }
}

TEST(fault_script, the_seed_decides) {
  const fault_plan plan{.kinds = all_fault_kinds()};
  EXPECT_EQ(generate_faults(7, plan), generate_faults(7, plan));
  EXPECT_NE(generate_faults(7, plan), generate_faults(8, plan));
}

TEST(fault_script, every_kind_is_drawn_within_the_plan) {
  std::set<fault_kind> drawn;
  node_number last = 0;
  for (std::uint64_t seed = 1; seed <= 300; ++seed) {
    const auto script = generate_faults(
      seed,
      {.nodes = 3, .begin = 500ms, .end = 800ms, .kinds = all_fault_kinds(), .has_witness = true});
    last = std::max(last, last_added(script));
    for (const auto& each : script) {
      drawn.insert(each.kind);
      EXPECT_GE(each.at, 500ms);
      EXPECT_LE(each.at, 800ms);
      EXPECT_LE(each.node, changes_members(each.kind) ? 5u : 3u);
    }
  }
  EXPECT_EQ(drawn.erase(fault_kind::bandwidth), 1U) << "new members get slow links";
  EXPECT_EQ(drawn, all_fault_kinds());
  EXPECT_EQ(last, 5u) << "members are added on two machines more";
}

TEST(fault_script, a_plan_without_kinds_has_no_faults) {
  EXPECT_TRUE(generate_faults(1, {.kinds = {}}).empty());
}

TEST(fault_script, comments_and_order_do_not_matter) {
  auto script = parse_faults("# a script\n\n20 pause node=2 lasts=5 # short\n10 cut node=1\n");
  ASSERT_EQ(script.size(), 2u);
  EXPECT_EQ(script[0], (fault{.at = 10ms, .kind = fault_kind::cut, .node = 1}));
  EXPECT_EQ(script[1], (fault{.at = 20ms, .kind = fault_kind::pause, .node = 2, .lasts = 5ms}));
}

TEST(fault_script, reads_the_names_of_the_protocol_lab) {
  EXPECT_EQ(parse_faults("1 crash; 2 one_way_partition; 3 loss; 4 duplication; 5 reordering"),
            parse_faults("1 power_cut; 2 cut; 3 drop; 4 duplicate; 5 reorder"));
  EXPECT_EQ(print(parse_faults("1 clock_drift node=2 lasts=5 amount=150")),
            "1 clock_rate node=2 lasts=5 amount=1500000\n");
  for (const auto* text : {"1 clock_drift node=2", "1 clock_drift node=2 amount=1500000"})
    EXPECT_EQ(refusal(text),
              "line 1: clock_drift needs amount=N, from 10 to 500 (percent of the true rate)");
  EXPECT_THROW(parse_fault_kind(""), fault_text_error);
}

TEST(fault_script, prints_each_field_that_differs_from_its_default) {
  const std::string text = "1 kill\n2 power_cut node=1 peer=2 lasts=3 amount=4 kept=0 flips=5 "
                           "lost=6 puts=7 scans=8 bytes=9\n";
  EXPECT_EQ(parse_faults(text).at(1),
            (fault{2ms, fault_kind::power_cut, 1, 2, 3ms, 4, 0, 5, 6, 7, 8, 9}));
  EXPECT_EQ(print(parse_faults(text)), text);
}

TEST(fault_script, wrong_text_is_told_where_and_how) {
  EXPECT_EQ(
    refusal("10 pause\nsoon cut"),
    "line 2: the time in milliseconds must be an integer from 0 to 1000000000000, not 'soon'");
  EXPECT_EQ(refusal("10"), "line 1: expected MILLISECONDS KIND [FIELD=VALUE ...]");
  EXPECT_EQ(refusal("10 flood").substr(0, 29), "line 1: unknown fault 'flood'");
  EXPECT_EQ(refusal("10 cut noed=1"),
            "line 1: unexpected 'noed=1'; cut takes FIELD=VALUE with the fields node, peer, lasts, "
            "amount, kept, flips, lost, puts, scans, bytes");
  EXPECT_EQ(refusal("10 cut node=-1"),
            "line 1: node must be an integer from 0 to 4294967295, not '-1'");
  EXPECT_EQ(refusal("10 cut node").substr(0, 25), "line 1: unexpected 'node'");
  EXPECT_EQ(refusal("10 cut node=1 node=2"), "line 1: node= is given twice");
}

} // namespace
} // namespace troupe::sim
