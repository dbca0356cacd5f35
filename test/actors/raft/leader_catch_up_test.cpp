#include "test/actors/raft/leading.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <optional>
#include <set>

namespace troupe::raft {

namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

// --- what is not in memory any more: from the disk, or by a snapshot (thesis 5; checklist 40, 43)

/// A leader of three in term 1 that keeps nothing in memory that is applied: 1/1 to 1/3 are, 1/4
/// opens its term.
struct forgetful : leading {
  explicit forgetful(std::set<member_id> learners = {})
      : leading{{.term = 1,
                 .log = {1, 1, 1},
                 .commit_hint = 3,
                 .limits = {.log_tail_bytes = 0},
                 .learners = std::move(learners)}} {
    core.on(applied{at(1, 3), {}});
    written(opening);
    accepted(4, third);
  }

  /// Its disk holds nothing up to `begin` any more.
  output released(entry_id begin, member_id to = second) {
    return core.on(log_read{to, begin, {}});
  }

  /// The follower's log ends at `hint`, and the disk does not reach back to it.
  output lacking(std::uint64_t hint, member_id by = second) {
    EXPECT_EQ(rejected(hint, by).to_read.size(), 1u);
    return released(core.state().log().before_first(), by);
  }

  output commit_another(std::string payload = "x") {
    auto step = proposed(std::move(payload));
    written(step);
    const auto last = core.state().log().last();
    accepted(last.index.value, third);
    return core.on(applied{last, {}});
  }
};

TEST(leader_core, keeps_applied_entries_in_memory_only_while_a_follower_lacks_them) {
  leading leader{{.term = 1, .log = {1}, .commit_hint = 1, .limits = {.log_tail_bytes = 16'000}}};
  leader.written(leader.opening);
  leader.accepted(2, second);
  for (std::uint64_t index = 3; index <= 7; ++index) {
    leader.written(leader.proposed(std::string(700, 'x')));
    leader.accepted(index, third);
  }
  leader.core.on(applied{at(1, 7), {}});
  EXPECT_EQ(leader.core.state().log().before_first(), at(1, 2));
  leader.accepted(7, second);
  leader.core.on(applied{at(1, 7), {}});
  EXPECT_EQ(leader.core.state().log().before_first(), at(1, 6));
}

TEST(leader_core, reads_from_its_disk_what_a_follower_lacks) {
  forgetful leader;
  ASSERT_EQ(leader.core.state().log().before_first(), at(1, 3));
  auto step = leader.rejected(1);
  const auto most = progress::min_flight_bytes / 4;
  EXPECT_THAT(step.to_read, ElementsAre(read_log{second, {1}, {3}, most}));
  EXPECT_THAT(step.snapshots, IsEmpty());
  EXPECT_THAT(leader.core.on(tick{}).to_read, IsEmpty()) << "one at a time";
  step = leader.core.on(log_read{second, at(1, 1), {entry_at(1, 2)}});
  auto rpc = sent<append>(step, second, false);
  ASSERT_EQ(rpc.size(), 1u);
  EXPECT_EQ(rpc[0].prev, at(1, 1));
  EXPECT_THAT(ids(rpc[0].entries), ElementsAre(at(1, 2)));
  EXPECT_EQ(rpc[0].commit, log_index{2});
  EXPECT_THAT(step.to_read, IsEmpty()) << "where the logs meet is not known yet";
  step = leader.accepted(2);
  EXPECT_THAT(step.to_read, ElementsAre(read_log{second, {2}, {3}, most}));
  step = leader.core.on(log_read{second, at(1, 2), {entry_at(1, 3)}});
  EXPECT_EQ(entries_sent(step, second), 2u) << "what follows is in memory";
}

TEST(leader_core, reads_on_while_what_it_has_sent_is_unanswered) {
  forgetful leader;
  leader.commit_another();
  leader.rejected(1);
  leader.core.on(log_read{second, at(1, 1), {entry_at(1, 2)}});
  leader.accepted(2);
  auto step = leader.core.on(log_read{second, at(1, 2), {entry_at(1, 3)}});
  ASSERT_EQ(step.to_read.size(), 1u);
  EXPECT_EQ(step.to_read[0].after, log_index{3});
}

TEST(leader_core, notices_that_entries_from_its_disk_were_lost) {
  forgetful leader;
  leader.commit_another();
  leader.rejected(1);
  leader.core.on(log_read{second, at(1, 1), {entry_at(1, 2)}});
  leader.accepted(2);
  leader.core.on(log_read{second, at(1, 2), {entry_at(1, 3)}});
  auto heartbeat = sent<append>(leader.core.on(tick{}), second, false);
  ASSERT_EQ(heartbeat.size(), 1u);
  EXPECT_EQ(heartbeat[0].prev, at(1, 3)) << "who has not got it says so";
}

TEST(leader_core, drops_what_was_read_for_another_place) {
  forgetful leader;
  leader.rejected(2);
  leader.rejected(0);
  auto step = leader.core.on(log_read{second, at(1, 2), {entry_at(1, 3)}});
  EXPECT_EQ(entries_sent(step, second), 0u);
  ASSERT_EQ(step.to_read.size(), 1u);
  EXPECT_EQ(step.to_read[0].after, log_index{0});
}

TEST(leader_core, reads_nothing_for_who_is_not_there) {
  forgetful leader;
  leader.commit_another();
  EXPECT_THAT(leader.core.on(tick{}).to_read, IsEmpty()) << "it has not said a word yet";
  leader.accepted(1);
  for (int i = 0; i < 10; ++i) {
    leader.accepted(5, third);
    leader.core.on(tick{});
  }
  leader.core.on(log_read{second, at(1, 1), {entry_at(1, 2)}});
  leader.accepted(5, third);
  EXPECT_THAT(leader.core.on(tick{}).to_read, IsEmpty()) << "it is silent";
}

TEST(leader_core, keeps_its_log_on_disk_for_who_lags_behind) {
  forgetful leader;
  leader.accepted(2);
  const auto last = at(1, 3);
  EXPECT_EQ(leader.core.on(applied{last, last}).to_release, (release_log{last, {2}}));
  EXPECT_FALSE(leader.core.on(applied{last, last}).to_release) << "told once";
  leader.accepted(3);
  EXPECT_EQ(leader.core.on(tick{}).to_release, (release_log{last, {3}}));
  for (int i = 0; i < 10; ++i) {
    leader.accepted(4, third);
    leader.core.on(tick{});
  }
  leader.core.on(applied{at(1, 4), at(1, 4)});
  leader.commit_another();
  EXPECT_EQ(leader.core.on(applied{at(1, 5), at(1, 5)}).to_release, (release_log{at(1, 5), {5}}))
    << "not for who is away";
}

TEST(leader_core, keeps_its_log_for_a_follower_that_waits_for_a_long_fsync) {
  forgetful leader;
  leader.accepted(2);
  for (int i = 0; i < 15; ++i) {
    leader.accepted(3, third);
    leader.core.on(tick{});
  }
  leader.core.on(lag_report_v1{.from = second, .leader = us, .window_ms = 1, .log_lag_ms = 1500});
  const auto last = at(1, 3);
  EXPECT_EQ(leader.core.on(applied{last, last}).to_release, (release_log{last, {2}}));
}

TEST(leader_core, asks_once_for_a_snapshot_for_who_needs_what_is_not_kept) {
  forgetful leader;
  auto step = leader.lacking(1);
  EXPECT_THAT(step.snapshots, ElementsAre(snapshot_wanted{second, {3}}));
  EXPECT_THAT(step.to_read, IsEmpty());
  step = leader.rejected(1);
  EXPECT_THAT(step.snapshots, IsEmpty());
  EXPECT_THAT(step.to_read, IsEmpty());
  step = leader.core.on(tick{});
  EXPECT_THAT(step.snapshots, IsEmpty());
  auto heartbeat = sent<append>(step, second, false);
  ASSERT_EQ(heartbeat.size(), 1u) << "it still hears its leader";
  EXPECT_EQ(heartbeat[0].prev, at(1, 3));
  EXPECT_THAT(heartbeat[0].entries, IsEmpty());
}

TEST(leader_core, behind_the_boundary_entries_go_from_memory_checklist_43) {
  forgetful leader;
  leader.accepted(3);
  leader.core.on(link_lost{second});
  auto rpc = sent<append>(leader.core.on(link_found{second}), second, false);
  ASSERT_EQ(rpc.size(), 1u);
  EXPECT_EQ(rpc[0].prev, at(1, 3)) << "the term before the kept tail is known";
  EXPECT_EQ(rpc[0].entries.size(), 1u);
}

TEST(leader_core, an_installed_snapshot_is_followed_by_what_comes_behind_it) {
  forgetful leader;
  leader.lacking(1);
  auto step = leader.core.on(snapshot_result{second, at(1, 3), true});
  auto rpc = sent<append>(step, second, false);
  ASSERT_EQ(rpc.size(), 1u);
  EXPECT_EQ(rpc[0].prev, at(1, 3));
  EXPECT_THAT(ids(rpc[0].entries), ElementsAre(at(1, 4)));
}

TEST(leader_core, a_snapshot_that_holds_everything_leaves_nothing_to_send) {
  forgetful leader;
  leader.lacking(1);
  leader.core.on(applied{at(1, 4), {}});
  auto step = leader.core.on(snapshot_result{second, at(1, 4), true});
  EXPECT_THAT(step.to_send_now, IsEmpty());
  auto heartbeat = sent<append>(leader.core.on(tick{}), second, false);
  EXPECT_EQ(heartbeat.at(0).prev, at(1, 4));
  EXPECT_EQ(entries_sent(leader.proposed("x"), second), 1u);
  leader.accepted(5);
  EXPECT_EQ(leader.core.followers().at(second).next_index, log_index{6});
}

/// Ticks until the follower is thought able to take a snapshot, after it could not.
int pause_after_failure(forgetful& leader) {
  leader.core.on(snapshot_result{second, {}, false});
  for (int ticks = 1; ticks <= 1000; ++ticks) {
    leader.accepted(4, third);
    EXPECT_THAT(leader.rejected(1).to_read, IsEmpty());
    const auto step = leader.core.on(tick{});
    leader.written(step);
    if (step.to_read.empty())
      continue;
    EXPECT_EQ(leader.released(at(1, 3)).snapshots.size(), 1u);
    return ticks;
  }
  return -1;
}

TEST(leader_core, a_failed_snapshot_is_asked_for_again_after_a_pause_that_doubles) {
  forgetful leader;
  leader.lacking(1);
  for (int expected : {10, 20, 40, 80, 160, 320, 640, 640})
    EXPECT_EQ(pause_after_failure(leader), expected);
  leader.core.on(snapshot_result{second, {}, false});
  EXPECT_THAT(leader.rejected(1).to_read, IsEmpty());
  leader.core.on(link_found{second});
  EXPECT_EQ(leader.rejected(1).to_read.size(), 1u) << "it may have been mended";
}

TEST(leader_core, keeps_no_log_for_who_cannot_take_a_snapshot) {
  forgetful leader;
  leader.lacking(1);
  const auto last = at(1, 3);
  leader.core.on(snapshot_result{second, {}, false});
  EXPECT_EQ(leader.core.on(applied{last, last}).to_release, (release_log{last, {4}}));
}

TEST(leader_core, keeps_its_log_from_where_a_snapshot_may_end_checklist_40) {
  forgetful leader;
  leader.lacking(1);
  leader.commit_another();
  const auto last = leader.core.state().log().last();
  EXPECT_EQ(leader.core.on(applied{last, last}).to_release, (release_log{last, {3}}));
  leader.core.on(snapshot_result{second, at(1, 3), true});
  leader.accepted(5);
  EXPECT_EQ(leader.core.on(tick{}).to_release, (release_log{last, {5}}));
}

TEST(leader_core, keeps_its_log_for_who_starts_anew_with_a_snapshot_and_is_silent) {
  forgetful leader;
  leader.lacking(1);
  leader.commit_another();
  leader.core.on(snapshot_result{second, at(1, 3), true});
  const auto last = leader.core.state().log().last();
  auto released = [&](int ticks) {
    std::optional<release_log> newest;
    for (int i = 0; i < ticks; ++i) {
      leader.accepted(5, third);
      const auto step = leader.core.on(tick{});
      leader.written(step);
      if (step.to_release)
        newest = step.to_release;
    }
    return newest;
  };
  EXPECT_EQ(leader.core.on(applied{last, last}).to_release, (release_log{last, {3}}));
  EXPECT_EQ(released(599), std::nullopt);
  EXPECT_EQ(released(2), (release_log{last, {5}})) << "but not for ever";
}

TEST(leader_core, late_answers_do_not_lead_back_behind_an_installed_snapshot) {
  forgetful leader;
  leader.lacking(1);
  leader.commit_another();
  leader.core.on(snapshot_result{second, at(1, 4), true});
  for (int i = 0; i < 3; ++i)
    leader.rejected(4);
  EXPECT_EQ(leader.core.followers().at(second).next_index, log_index{5});
}

TEST(leader_core, who_lags_behind_later_may_get_the_snapshot_that_was_made_for_the_first) {
  forgetful leader{{fifth}};
  leader.lacking(1);
  leader.commit_another();
  ASSERT_EQ(leader.core.state().applied_index(), log_index{5});
  leader.rejected(1, fifth);
  EXPECT_THAT(leader.released(at(1, 2), fifth).snapshots, ElementsAre(snapshot_wanted{fifth, {3}}));
  leader.core.on(snapshot_result{second, at(1, 3), true});
  leader.accepted(5);
  const auto last = leader.core.state().log().last();
  EXPECT_EQ(leader.core.on(applied{last, last}).to_release, (release_log{last, {3}}))
    << "what comes behind that snapshot stays until the other one has it too";
}

TEST(leader_core, a_snapshot_that_the_log_does_not_reach_back_to_is_of_no_use) {
  forgetful leader{{fifth}};
  leader.lacking(1);
  leader.commit_another();
  leader.rejected(1, fifth);
  EXPECT_THAT(leader.released(at(1, 4), fifth).snapshots, ElementsAre(snapshot_wanted{fifth, {4}}));
}

} // namespace

} // namespace troupe::raft
