#include "actors/diagnostics/findings/findings.hpp"

#include <google/protobuf/text_format.h>
#include <gtest/gtest.h>
#include <string>

namespace troupe::diagnostics {
namespace {

/// Three healthy members at time 100,000. Member 1 serves and leads.
class cluster_findings : public testing::Test {
protected:
  cluster_findings() {
    cluster.set_time(100'000);
    cluster.mutable_header()->set_member_id(1);
    for (const auto id : {1U, 2U, 3U})
      cluster.add_members()->set_id(id);
    change_all("state: OK version: 'v1' leader: 1 term: 2 commit_index: 9000 applied_index: 9000 "
               "quota_bytes: 100 revision: 5 compact_revision: -1 start_time: 1");
  }

  void change(int id, const std::string& fields) {
    ASSERT_TRUE(
      google::protobuf::TextFormat::MergeFromString(fields, cluster.mutable_members(id - 1)));
  }

  void change_all(const std::string& fields) {
    for (const int id : {1, 2, 3})
      change(id, fields);
  }

  std::string kinds() {
    cluster.clear_findings();
    assess(cluster);
    std::string result;
    for (const auto& finding : cluster.findings())
      result += (result.empty() ? "" : " ") + finding.kind();
    return result;
  }

  troupepb::ClusterStatus cluster;
};

TEST_F(cluster_findings, sick_silent_and_quarantined_voters_use_up_the_tolerance) {
  EXPECT_EQ(kinds(), "");
  EXPECT_EQ(cluster.failures_tolerated(), 1);
  change(1, "degradation: 'slow' backup_time: 1");
  change(2, "state: SILENT");
  change(3, "quarantined: true");
  EXPECT_EQ(kinds(), "member_sick member_silent member_quarantined stale_backup");
  EXPECT_EQ(cluster.failures_tolerated(), -2);
  EXPECT_TRUE(cluster.degraded());
}

TEST_F(cluster_findings, only_the_newest_credible_backup_report_counts) {
  const auto report = [&](int id, std::int64_t age, const std::string& fields) {
    change(id, "backup_time: " + std::to_string(cluster.time() - age) + " " + fields);
  };
  report(1, -86'400, "");
  EXPECT_EQ(kinds(), "backup_clock");
  report(2, 400, "backup_base_failing: true");
  EXPECT_EQ(kinds(), "stale_backup backup_base_failing");
  report(3, 1, "backup_expiry_failing: true");
  EXPECT_EQ(kinds(), "backup_expiry_failing");
}

TEST_F(cluster_findings, an_isolated_quarantined_member_does_not_judge_the_others) {
  change_all("state: UNREACHABLE leader: 0");
  change(1, "state: OK");
  EXPECT_EQ(kinds(), "no_quorum member_down member_down");
  change(1, "quarantined: true");
  EXPECT_EQ(kinds(), "member_quarantined");
}

TEST_F(cluster_findings, damage_on_every_reachable_member_is_critical) {
  change(1, "quarantined: true");
  change(2, "damaged_store_files: 1");
  EXPECT_EQ(kinds(), "member_quarantined store_damaged");
  change(3, "state: UNREACHABLE");
  EXPECT_EQ(kinds(), "all_damaged member_quarantined store_damaged member_down");
}

TEST_F(cluster_findings, a_lost_log_tail_explains_a_missing_leader) {
  change(2, "lacks_log_tail: true");
  EXPECT_EQ(kinds(), "");
  change_all("leader: 0");
  ASSERT_EQ(kinds(), "log_tail_lost");
  EXPECT_EQ(cluster.findings(0).member(), 2U);
}

TEST_F(cluster_findings, the_leader_is_that_of_the_newest_term) {
  change(2, "term: 3 leader: 2 recent_elections: 4");
  change(3, "term: 4 leader: 0");
  EXPECT_EQ(kinds(), "member_leaderless frequent_elections");
  EXPECT_EQ(cluster.leader(), 2U);
  change_all("leader: 0");
  EXPECT_EQ(kinds(), "no_leader frequent_elections");
}

TEST_F(cluster_findings, a_slow_leader_is_moved_to_a_voter_that_keeps_up) {
  change(1, "fsync_us: 60000 recent_fsyncs: 10");
  change(2, "applied_index: 1");
  ASSERT_EQ(kinds(), "slow_disk member_lagging");
  EXPECT_EQ(cluster.findings(0).commands(0), "troupectl move-leader --find-leader 3");
  EXPECT_FALSE(cluster.degraded());
}

TEST_F(cluster_findings, history_is_reported_only_if_nothing_compacts_it) {
  change_all("revision: 900000 keys: 899000");
  EXPECT_EQ(kinds(), "");
  change_all("keys: 20000 start_time: 99500");
  EXPECT_EQ(kinds(), "");
  change_all("start_time: 1");
  EXPECT_EQ(kinds(), "no_compaction");
  change_all("compact_revision: 600000 compaction_time: 99700");
  EXPECT_EQ(kinds(), "");
  change_all("compaction_time: 0 start_time: 99000");
  EXPECT_EQ(kinds(), "");
  change_all("compaction_time: 90000 start_time: 1");
  EXPECT_EQ(kinds(), "no_compaction");
  change_all("auto_compaction: true");
  EXPECT_EQ(kinds(), "");
}

TEST_F(cluster_findings, a_learner_that_awaits_promotion_is_not_forgotten) {
  change(3, "learner: true awaits_promotion: true");
  EXPECT_EQ(kinds(), "");
}

TEST_F(cluster_findings, mixed_versions_are_listed_with_their_members) {
  change(2, "version: 'v2'");
  ASSERT_EQ(kinds(), "mixed_versions");
  EXPECT_TRUE(cluster.findings(0).title().ends_with("v1 on 1, 3; v2 on 2"));
}

TEST_F(cluster_findings, a_disk_is_nearly_full_if_little_is_left_of_it_and_beside_the_store) {
  change(2, "disk_bytes: 1000000000 disk_available_bytes: 110000000");
  change(3, "disk_bytes: 1000000000000 disk_available_bytes: 9000000000");
  EXPECT_EQ(kinds(), "");
  change_all("quota_bytes: -1");
  change(2, "disk_available_bytes: 90000000");
  change(3, "db_bytes: 8000000000");
  EXPECT_EQ(kinds(), "disk_nearly_full disk_nearly_full");
}

TEST_F(cluster_findings, the_fix_for_nospace_does_not_clear_a_corrupt_alarm) {
  for (const int type : {1, 2, 3})
    cluster.add_alarms()->set_alarm(static_cast<etcdserverpb::AlarmType>(type));
  ASSERT_EQ(kinds(), "alarm_corrupt alarm_nospace alarm_unknown");
  EXPECT_EQ(cluster.findings(1).DebugString().find("disarm"), std::string::npos);
}

TEST_F(cluster_findings, election_timeout_must_cover_ten_round_trips_between_voters) {
  change(2, "round_trip_us: 200000");
  EXPECT_EQ(kinds(), "") << "the timeout is not known";
  cluster.set_election_timeout_ms(2000);
  EXPECT_EQ(kinds(), "");
  cluster.set_election_timeout_ms(1000);
  ASSERT_EQ(kinds(), "short_election_timeout");
  EXPECT_EQ(cluster.findings(0).commands(0), "troupe ITS_OTHER_FLAGS --election-timeout=2500");
  change(2, "learner: true awaits_promotion: true");
  EXPECT_EQ(kinds(), "");
  cluster.mutable_header()->set_member_id(2);
  change(1, "round_trip_us: 200000");
  EXPECT_EQ(kinds(), "");
}

class pair_findings : public cluster_findings {
protected:
  /// Returns the failures tolerated and the findings for two voters, each given as its witness
  /// state and further fields. An empty text means that the member is unreachable.
  std::string judge(const std::string& first, const std::string& second) {
    cluster.clear_members();
    for (const auto& fields : {first, second}) {
      cluster.add_members();
      const auto id = cluster.members_size();
      change(id, "id: " + std::to_string(id));
      if (!fields.empty())
        change(id, "state: OK leader: 1 term: 2 witness: WITNESS_" + fields);
    }
    const auto found = kinds();
    return std::to_string(cluster.failures_tolerated()) + (found.empty() ? "" : " ") + found;
  }
};

TEST_F(pair_findings, a_failure_is_tolerated_only_if_both_can_take_the_lock) {
  EXPECT_EQ(judge("READY", "READY"), "1");
  EXPECT_EQ(judge("NONE", "NONE"), "0");
  EXPECT_EQ(judge("STARTING", "NONE"), "0 witness_starting witness_unset");
  EXPECT_EQ(judge("MISSING", "OUTDATED"), "0 witness_missing witness_outdated");
  ASSERT_EQ(judge("FOREIGN", "FOREIGN"), "0 witness_foreign");
  EXPECT_TRUE(cluster.findings(0).title().ends_with("the next failure will stop the cluster"));
  ASSERT_EQ(judge("READY", "UNAVAILABLE"), "0 witness_unavailable");
  EXPECT_TRUE(cluster.findings(0).title().ends_with("will stop the cluster if it hits 1"));
  EXPECT_FALSE(cluster.degraded());
}

TEST_F(pair_findings, the_holders_report_overrides_the_followers_older_view) {
  EXPECT_EQ(judge("READY", "HELD_BY_PEER"), "1");
  EXPECT_EQ(judge("HELD", "READY"), "0");
  EXPECT_EQ(judge("HELD alone: true degradation: 'slow'", "READY"), "-1 member_sick single_copy");
}

TEST_F(pair_findings, a_member_that_has_or_can_take_the_lock_is_a_quorum) {
  EXPECT_EQ(judge("", "READY leader: 0"), "0 no_leader member_down");
  ASSERT_EQ(judge("HELD alone: true", ""), "0 member_down single_copy");
  EXPECT_EQ(cluster.findings(0).commands(0), "troupectl member replace 2");
  EXPECT_EQ(judge("UNAVAILABLE alone: true", ""), "0 member_down single_copy witness_unavailable");
}

TEST_F(pair_findings, a_member_that_cannot_take_the_lock_says_why_writes_stop) {
  EXPECT_EQ(judge("MISSING leader: 0", ""), "-1 no_quorum member_down witness_missing");
  ASSERT_EQ(judge("", "HELD_BY_PEER leader: 0"), "-1 locked_out member_down");
  EXPECT_EQ(cluster.findings(0).member(), 2U);
  EXPECT_NE(cluster.findings(0).advice().find("loses all writes that 1"), std::string::npos);
}

TEST_F(pair_findings, a_learner_with_newer_entries_is_the_member_to_force) {
  judge("", "HELD_BY_PEER leader: 0 commit_index: 5");
  EXPECT_NE(cluster.findings(0).advice().find("restart 2 as"), std::string::npos);
  cluster.add_members();
  change(3, "id: 3 state: OK term: 2 learner: true commit_index: 9");
  kinds();
  EXPECT_NE(cluster.findings(0).advice().find("restart 3 as"), std::string::npos);
}

} // namespace
} // namespace troupe::diagnostics
