#include "actors/lab/faults/draw.hpp"
#include "test/actors/lab/faults/sample_experiment.hpp"

#include <algorithm>
#include <gmock/gmock.h>
#include <iterator>
#include <stdexcept>

namespace troupe::lab::test {
namespace {

std::vector<std::string> all_kinds_of(const experiment& e) {
  std::vector<std::string> names;
  for (const auto& kind : e.definition().fault_kinds)
    names.push_back(kind.name);
  return names;
}

/// The faults of the first 500 seeds.
std::vector<fault> many_faults(const experiment& e, const std::vector<std::string>& kinds) {
  std::vector<fault> all;
  for (std::uint64_t seed = 1; seed <= 500; ++seed)
    std::ranges::copy(detail::draw_faults(e.definition(), kinds, seed), std::back_inserter(all));
  return all;
}

TEST(lab_draw, gives_ordered_scripts_that_survive_printing_and_parsing) {
  const auto e = idle_nodes();
  for (std::uint64_t seed = 1; seed <= 500; ++seed) {
    const auto script = detail::draw_faults(e.definition(), all_kinds_of(e), seed);
    EXPECT_LE(script.size(), 8U);
    ASSERT_EQ(detail::parse_script(e.definition(), script_text(e, script)), script) << seed;
  }
}

TEST(lab_draw, depends_on_the_seed_and_not_on_the_order_of_kinds) {
  const auto e = idle_nodes();
  EXPECT_EQ(many_faults(e, {"crash", "loss"}), many_faults(e, {"loss", "crash", "loss"}));
  EXPECT_NE(detail::draw_faults(e.definition(), {"crash"}, 1),
            detail::draw_faults(e.definition(), {"crash"}, 2));
}

TEST(lab_draw, covers_all_kinds_and_time_scales) {
  const auto e = idle_nodes();
  const auto faults = many_faults(e, all_kinds_of(e));
  const auto percent = [&](auto holds) {
    return 100 * std::ranges::count_if(faults, holds) / std::ssize(faults);
  };
  for (const auto& kind : all_kinds_of(e))
    EXPECT_GE(percent([&](const fault& x) { return x.kind == kind; }), 4) << kind;
  EXPECT_GE(percent([](const fault& x) { return x.at == 0ms; }), 5);
  EXPECT_GE(percent([](const fault& x) { return x.at > 0ms && x.at < 20ms; }), 5);
  EXPECT_GE(percent([](const fault& x) { return x.at > 2s; }), 10);
  EXPECT_GE(percent([](const fault& x) { return x.lasts < 20ms; }), 10);
  EXPECT_GE(percent([](const fault& x) { return x.lasts > 2000ms && x.lasts != fault::forever; }),
            5);
  EXPECT_GE(percent([](const fault& x) { return x.kind == "crash" && x.nodes.size() > 1; }), 1);
}

TEST(lab_draw, ends_faults_and_delayed_messages_within_the_fault_period) {
  const auto e = idle_nodes();
  for (const auto& drawn : many_faults(e, all_kinds_of(e))) {
    ASSERT_EQ(drawn.lasts == fault::forever, drawn.kind == "crash_stop");
    const bool delays = drawn.kind == "delay" || drawn.kind == "reordering";
    ASSERT_TRUE(drawn.lasts == fault::forever
                || drawn.at + drawn.lasts + (delays ? drawn.amount : 0) * 1ms <= 5s);
  }
}

TEST(lab_draw, spares_reliable_nodes_but_not_their_links) {
  const auto e = idle_nodes();
  const auto hits_client = [](const fault& x) { return std::ranges::count(x.nodes, 6) > 0; };
  EXPECT_TRUE(std::ranges::none_of(
    many_faults(e, {"crash", "crash_stop", "pause", "clock_drift", "torn_write"}), hits_client));
  EXPECT_TRUE(std::ranges::any_of(many_faults(e, {"partition"}), hits_client));
}

TEST(lab_draw, skips_faults_that_have_nothing_to_hit) {
  auto one_node = idle_nodes().definition();
  one_node.nodes.erase(one_node.nodes.begin(), one_node.nodes.end() - 1);
  EXPECT_TRUE(detail::draw_faults(one_node, {"partition", "crash", "pause"}, 1).empty());
  EXPECT_TRUE(detail::draw_faults(one_node, {}, 1).empty());
}

TEST(lab_draw, rejects_an_unknown_kind_and_an_invalid_fault_of_a_users_kind) {
  auto e = idle_nodes();
  e.add_fault({.name = "stray",
               .draw =
                 [](fault& drawn, fault_source& /*source*/) {
                   drawn.nodes = {7};
                   return true;
                 },
               .apply = [](const fault& /*active*/, conditions& /*all*/) {}});
  using testing::HasSubstr;
  using testing::ThrowsMessage;
  EXPECT_THAT([&] { many_faults(e, {"rain"}); },
              ThrowsMessage<std::invalid_argument>(HasSubstr("'rain'; expected one of loss, ")));
  EXPECT_THAT([&] { many_faults(e, {"stray"}); },
              ThrowsMessage<std::invalid_argument>(HasSubstr("names node 7; ids are from 1 to 6")));
}

} // namespace
} // namespace troupe::lab::test
