// Pairs with a witness, and leader priorities.

#include "actors/runtime/log/log.hpp"
#include "actors/sim/scenario/clients.hpp"
#include "apps/troupe-lab/campaign.hpp"

#include <algorithm>
#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace troupe::sim {
namespace {

using namespace std::chrono_literals;

lab_cli::campaign expect_seeds_pass(lab_cli::settings chosen) {
  log::configure({.least = log::level::fatal});
  keep_memory();
  chosen.kinds = all_fault_kinds();
  auto done = lab_cli::run_all(chosen, nullptr);
  EXPECT_TRUE(done.findings.empty()) << lab_cli::summary(chosen, done);
  return done;
}

TEST(topologies, a_sample_of_seeds_passes) {
  EXPECT_GT(expect_seeds_pass({.nodes = 2, .last_seed = 25, .span = 6s}).witness_writes, 40U);
  for (const auto nodes : {1U, 3U})
    expect_seeds_pass({.nodes = nodes,
                       .last_seed = 8,
                       .span = 6s,
                       .leader_lease_reads = true,
                       .has_witness = true});
}

TEST(long_topologies, many_seeds_pass) {
  for (const auto nodes : {1U, 2U, 3U})
    for (const bool leases : {false, true}) {
      const auto done = expect_seeds_pass(
        {.nodes = nodes, .last_seed = 300, .leader_lease_reads = leases, .has_witness = true});
      EXPECT_GT(done.witness_writes, done.runs);
      EXPECT_GT(done.witness_restores, 0U);
      EXPECT_LT(done.beyond_help, done.runs / 5);
    }
}

/// n1 leads from the third second on.
simulation_report run_pair(const std::string& script, planted_bug bug = planted_bug::none,
                           std::uint64_t log_tail_bytes = 600) {
  log::configure({.least = log::level::fatal});
  return simulate({.nodes = 2,
                   .faults = parse_faults("1800 transfer node=1;" + script),
                   .bug = bug,
                   .log_tail_bytes = log_tail_bytes,
                   .auth = false,
                   .has_witness = true});
}

/// Whether a put began and succeeded in the last two seconds before healing.
bool writes_at_the_end(const simulation_report& report) {
  return std::ranges::any_of(report.history.operations, [](const operation& each) {
    return each.result && each.call.success.front().kind == kv_request::type::put
           && each.invoked > sim_time{8s}.count() && each.returned < sim_time{10s}.count();
  });
}

TEST(witness_pair, does_not_write_the_witness_while_both_members_are_healthy) {
  for (const auto* script : {"", "2500 witness_down lasts=8000", "2500 witness_cut lasts=8000",
                             "2500 witness_slow lasts=8000 amount=4000"}) {
    const auto report = run_pair(script);
    EXPECT_EQ(report.failure, "") << script;
    // Two create the record, and one follows the transfer.
    EXPECT_LE(report.witness_writes, 3U) << script;
    EXPECT_TRUE(writes_at_the_end(report)) << script;
  }
}

TEST(witness_pair, keeps_writing_while_either_member_is_faulty) {
  for (const auto* fault : {"kill", "pause", "cut", "stall_disk", "stall_apply", "lost_volume",
                            "bit_rot", "slow_disk amount=200"})
    for (const auto node : {1, 2}) {
      const auto script = fmt::format("2500 {} node={} lasts=7500", fault, node);
      const auto report = run_pair(script);
      EXPECT_EQ(report.failure, "") << script;
      EXPECT_FALSE(report.beyond_help) << script;
      EXPECT_TRUE(writes_at_the_end(report)) << script;
    }
}

TEST(witness_pair, keeps_writing_while_either_member_can_only_send_or_only_receive) {
  for (const auto from : {1, 2})
    for (const auto& side : {fmt::format("node={}", from), fmt::format("peer={}", 3 - from)}) {
      const auto script =
        fmt::format("2500 cut node={} peer={} lasts=7500; 2500 witness_cut {} lasts=7500", from,
                    3 - from, side);
      const auto report = run_pair(script);
      EXPECT_EQ(report.failure, "") << script;
      EXPECT_TRUE(writes_at_the_end(report)) << script;
    }
}

TEST(witness_pair, a_member_with_a_hung_store_does_not_keep_the_lead_after_a_second_fault) {
  for (const auto* script : {"2000 stall_apply node=2 lasts=12000; 4600 kill node=1 lasts=200",
                             "2000 stall_apply node=2 lasts=12000; 4600 power_cut node=2 lasts=200",
                             "2000 stall_apply node=2 lasts=12000; 5800 transfer node=2",
                             "1200 witness_down lasts=3500; 2300 stall_apply node=1 lasts=12000"})
    expect_seeds_pass({.nodes = 2,
                       .last_seed = 4,
                       .span = 14s,
                       .script = parse_faults(std::string{"1000 transfer node=1;"} + script)});
}

// With this log tail there is one segment. A member fetches entries only for its newest.
TEST(witness_pair, replaces_a_member_that_lost_its_log_but_not_one_that_can_fetch_it) {
  for (const auto& [fault, replacements] : {std::pair{"lost_volume", 1U}, {"bit_rot", 0U}}) {
    const auto report =
      run_pair(fmt::format("2500 {} node=1 lasts=100; 7000 kill node=2 lasts=3000", fault),
               planted_bug::none, 16 << 20);
    EXPECT_EQ(report.failure, "") << fault;
    EXPECT_EQ(report.joint, replacements) << fault;
    EXPECT_TRUE(writes_at_the_end(report)) << fault;
  }
}

TEST(witness_pair, replaces_a_replacement_that_crashed_before_it_stored_its_id) {
  const auto report = run_pair("2500 lost_volume node=2 lasts=600 amount=9;"
                               "6000 lost_volume node=1 lasts=600 amount=9");
  EXPECT_EQ(report.failure, "");
  EXPECT_FALSE(report.beyond_help);
}

/// n2 stores a record of a later generation, misses writes, and returns while n1 is down.
constexpr std::string_view stale_survivor =
  "2000 kill node=2 lasts=600; 5000 kill node=2 lasts=1500; 6200 kill node=1 lasts=4000;";

TEST(witness_pair, a_stale_member_never_writes_alone) {
  for (const std::string_view fault :
       {"down", "delete", "foreign lasts=4000", "copy amount=1", "foreign lasts=4000 amount=1",
        "restore amount=1", "rewrite amount=1"}) {
    const auto report = run_pair(fmt::format("{} 6300 witness_{}", stale_survivor, fault));
    EXPECT_EQ(report.failure, "") << fault;
    EXPECT_FALSE(writes_at_the_end(report)) << fault;
    EXPECT_EQ(report.witness_restores > 0, fault.starts_with("restore")) << fault;
  }
}

TEST(witness_pair, a_member_that_was_forced_out_never_acts_alone) {
  // It learns of its removal from the record, or from its peer if that cannot reach the witness.
  for (const auto* script :
       {"3000 force node=2 lasts=500; 2900 witness_down lasts=1500; 3000 cut node=2 lasts=5000",
        "3000 force node=2 lasts=500 amount=1; 2900 witness_cut node=2 peer=2 lasts=7000"}) {
    const auto report = run_pair(script);
    EXPECT_EQ(report.failure, "") << script;
    EXPECT_EQ(report.departures, 1U) << script;
    EXPECT_TRUE(writes_at_the_end(report)) << script;
  }
}

TEST(witness_pair, keeps_writing_if_a_replacement_on_a_slow_link_fails) {
  for (int killed_at = 4600; killed_at < 7000; killed_at += 400) {
    const auto report =
      run_pair(fmt::format("4000 lost_volume node=2 lasts=100; 4000 bandwidth "
                           "peer=2 amount=40 lasts=6000; {} kill node=2 lasts=6000",
                           killed_at));
    EXPECT_EQ(report.failure, "") << killed_at;
    EXPECT_TRUE(writes_at_the_end(report)) << killed_at;
  }
}

TEST(witness_pair, each_planted_bug_puts_committed_entries_at_risk) {
  using ::testing::HasSubstr;
  const std::string script{stale_survivor};
  EXPECT_THAT(run_pair(script, planted_bug::stale_takes_lock).failure,
              HasSubstr("leader completeness"));
  EXPECT_THAT(run_pair(script + "6300 witness_delete", planted_bug::recreate_record).failure,
              HasSubstr("leader completeness"));
  EXPECT_THAT(run_pair(script, planted_bug::release_early).failure,
              HasSubstr("lacks the committed entry"));
}

TEST(witness_pair, raises_the_alarm_when_the_states_differ) {
  const auto report = run_pair("2500 spoil node=2");
  EXPECT_EQ(report.failure, "");
  EXPECT_TRUE(report.beyond_help);
  EXPECT_EQ(report.quarantines, 0U);
  EXPECT_FALSE(writes_at_the_end(report));
}

/// A cluster with the product's own transfer wait, in which n1 is preferred and leads.
class leader_priorities : public ::testing::TestWithParam<unsigned> {
protected:
  static void SetUpTestSuite() {
    log::configure({.least = log::level::fatal});
  }

  void SetUp() override {
    members_.serve({&clients_});
    clients_.begin();
    run_for(14s);
    ASSERT_EQ(members_.leader(), 1U);
  }

  /// Returns how often n1 became the leader. The script's times count from now.
  unsigned run_for(std::chrono::milliseconds span, std::string_view script = "") {
    for (auto each : parse_faults(script)) {
      each.at += std::chrono::ceil<std::chrono::milliseconds>(members_.now());
      members_.plan(each);
    }
    unsigned takeovers = 0;
    for (; span > 0ms; span -= 10ms) {
      const auto before = members_.leader();
      members_.run_until(members_.now() + 10ms);
      takeovers += before != 1 && members_.leader() == 1 ? 1 : 0;
    }
    EXPECT_EQ(members_.failure(), "");
    return takeovers;
  }

  node_number leader() {
    return members_.leader();
  }

private:
  trace trace_;
  cluster members_{{.nodes = GetParam(), .has_witness = true, .priorities = {200, 100, 0}}, trace_};
  clients clients_{members_, {.clients = 1, .leases = false}, 1};
};

TEST_P(leader_priorities, a_member_that_keeps_restarting_attracts_the_leadership_at_most_once) {
  for (const auto period : {4s, 14s}) {
    unsigned takeovers = 0;
    for (int restarts = 0; restarts < 4; ++restarts)
      takeovers += run_for(period, "0 kill node=1 lasts=1000");
    EXPECT_LE(takeovers, 1U) << period.count();
  }
  run_for(30s);
  EXPECT_EQ(leader(), 1U);
}

TEST_P(leader_priorities, a_preferred_member_with_a_slow_disk_causes_no_flapping) {
  // A pair waits for both disks, so it would gain nothing from a handover.
  const bool hands_over = GetParam() > 2;
  EXPECT_EQ(run_for(45s, "0 slow_disk node=1 amount=200 lasts=45000"), 0U);
  EXPECT_EQ(leader(), hands_over ? 2U : 1U);
  EXPECT_EQ(run_for(25s), hands_over ? 1U : 0U);
  EXPECT_EQ(leader(), 1U);
}

TEST_P(leader_priorities, a_preferred_member_with_a_hung_store_leads_only_after_it_recovers) {
  EXPECT_EQ(run_for(30s, "0 stall_apply node=1 lasts=30000"), 0U);
  EXPECT_EQ(leader(), 2U);
  EXPECT_EQ(run_for(25s), 1U);
  EXPECT_EQ(leader(), 1U);
}

TEST_P(leader_priorities, a_preferred_member_leads_only_if_it_reaches_the_other_voters) {
  const bool has_third = GetParam() > 2;
  run_for(5s, "0 kill node=1 lasts=4000; 0 cut node=3 peer=1 lasts=30000");
  EXPECT_EQ(run_for(24s), has_third ? 0U : 1U);
  run_for(5s);
  EXPECT_EQ(leader(), 1U);
}

TEST_P(leader_priorities, an_operators_transfer_lasts) {
  EXPECT_EQ(run_for(25s, "0 transfer node=2"), 0U);
  EXPECT_EQ(leader(), 2U);
}

INSTANTIATE_TEST_SUITE_P(clusters, leader_priorities, ::testing::Values(2, 3));

} // namespace
} // namespace troupe::sim
