// Which proposals a leader admits, delays and refuses.
#include "messages/lease.hpp"
#include "test/actors/raft/following.hpp"
#include "test/actors/raft/leading.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace troupe::raft {
namespace {

/// A leader of three whose initial window two entries fill. Entry 1 is applied everywhere.
struct leader_pacing : testing::Test, established {
  leader_pacing()
      : established{
          {.term = 1,
           .limits = {.has_priority = [](const blob& command) { return command.view() == "first"; },
                      .write_cost = [](const blob&) -> std::size_t {
                        return apply_pacer::initial_window / 2;
                      }}}} {
    apply(1);
    report(second, 1);
    report(third, 1);
    proposed("a");
    written(proposed("b"));
    accepted(3, second);
    accepted(3, third);
  }

  /// Stores apply a little less than two entries in the target time.
  static std::chrono::nanoseconds busy_until(std::uint64_t index) {
    return std::chrono::milliseconds{300} * (index - 1);
  }

  output apply(std::uint64_t index) {
    return core.on(applied{.upto = at(1, index), .busy = busy_until(index)});
  }

  output report(member_id from, std::uint64_t index) {
    return core.on(
      apply_progress_v1{.from = from,
                        .applied = {index},
                        .busy_ns = static_cast<std::uint64_t>(busy_until(index).count())});
  }

  output forwarded(std::uint64_t counter) {
    return core.on(forward_propose{second, {1}, {{.counter = counter}}});
  }
};

TEST_F(leader_pacing, delays_proposals_until_its_own_store_and_a_quorum_have_room) {
  EXPECT_TRUE(proposed("c").to_append.empty());
  EXPECT_TRUE(report(second, 2).to_append.empty()) << "the leader has no room";
  EXPECT_EQ(entries_sent(apply(2), second), 1U) << "the third member is not needed";
  EXPECT_TRUE(proposed("d").to_append.empty());
  EXPECT_TRUE(apply(3).to_append.empty()) << "no follower has room";
  EXPECT_EQ(report(third, 3).to_append.size(), 1U);
}

TEST_F(leader_pacing, barrier_stays_behind_the_delayed_proposals_of_its_origin) {
  const forward_propose both{second, {1}, {{.counter = 21}, {22, entry_kind::term_start, {}}}};
  EXPECT_TRUE(core.on(forward_propose_v2{{1}, both}).to_append.empty());
  apply(3);
  const auto step = report(second, 3);
  ASSERT_EQ(step.to_append.size(), 2U);
  EXPECT_EQ(step.to_append[1].origin.counter, 22U);
}

TEST_F(leader_pacing, members_take_turns_and_keep_their_order) {
  for (const auto counter : {11, 12})
    proposed("x", counter);
  for (const auto counter : {21, 22})
    forwarded(counter);
  apply(3);
  const auto step = report(second, 3);
  ASSERT_EQ(step.to_append.size(), 2U);
  EXPECT_EQ(step.to_append[0].origin.counter, 11U);
  EXPECT_EQ(step.to_append[1].origin.counter, 21U);
}

TEST_F(leader_pacing, refuses_proposals_that_wait_too_long) {
  core.on(propose{{{.counter = 7}, {.counter = 8}}});
  forwarded(9);
  for (int ticks = 1; ticks < 25; ++ticks) {
    accepted(3);
    EXPECT_TRUE(core.on(tick{}).refused.empty());
  }
  const auto step = core.on(tick{});
  EXPECT_THAT(step.refused.at(0).counters, testing::ElementsAre(7U, 8U));
  EXPECT_EQ(refused(step), errc::too_many_requests);
  EXPECT_THAT(sent<forward_refused>(step, second, false),
              testing::ElementsAre(forward_refused{{1}, {9}, errc::too_many_requests}));
  EXPECT_EQ(core.state().log().last(), at(1, 3));
}

TEST_F(leader_pacing, bounds_the_bytes_of_delayed_proposals_but_takes_one_of_any_size) {
  const blob huge{std::string(65 << 20, 'v')};
  EXPECT_EQ(refused(core.on(propose{{{.counter = 7, .payload = huge}}})), errc::none);
  EXPECT_EQ(refused(proposed("x", 8)), errc::too_many_requests);
}

TEST_F(leader_pacing, refuses_delayed_proposals_when_it_transfers_leadership) {
  proposed("x");
  EXPECT_EQ(refused(core.on(transfer_leadership{})), errc::leader_changed);
}

TEST_F(leader_pacing, refuses_delayed_proposals_when_it_steps_down) {
  proposed("x");
  EXPECT_EQ(refused(core.on(append_of(2, at(1, 1), {}, 1))), errc::leader_changed);
}

TEST_F(leader_pacing, never_delays_expiries_alarms_or_membership_changes) {
  proposed("waits");
  EXPECT_EQ(proposed("expiry", first_lease_counter).to_append.size(), 1U);
  EXPECT_EQ(proposed("alarm", 0).to_append.size(), 1U);
  const configuration_change removal{{{configuration_step::what::remove, third, {}, {}}}};
  const auto step = core.on(propose{{{2, entry_kind::configuration, encode(removal)}}});
  EXPECT_EQ(step.to_append.size(), 1U);
}

TEST_F(leader_pacing, admits_prioritized_commands_up_to_a_second_window) {
  proposed("waits");
  EXPECT_EQ(proposed("first").to_append.size(), 1U);
  EXPECT_EQ(proposed("first").to_append.size(), 1U);
  EXPECT_TRUE(proposed("first").to_append.empty());
}

TEST_F(leader_pacing, polls_a_follower_until_it_has_applied_everything) {
  const auto requests_in_a_second = [&] {
    std::size_t count = 0;
    for (int ticks = 0; ticks < 10; ++ticks) {
      accepted(3);
      count += sent<apply_progress_v1>(core.on(tick{}), second, false).size();
    }
    return count;
  };
  EXPECT_EQ(requests_in_a_second(), 5U);
  report(second, 3);
  EXPECT_EQ(requests_in_a_second(), 0U);
}

TEST_F(leader_pacing, stays_while_a_follower_on_a_slow_link_sends_only_proposals) {
  for (std::uint64_t ticks = 1; ticks < 30; ++ticks) {
    forwarded(ticks);
    ASSERT_FALSE(core.on(tick{}).next_role);
  }
}

TEST(new_leader, counts_the_unapplied_entries_of_older_terms) {
  auto state = make_replica({.term = 1, .voted_for = us, .voters = {us}});
  state.append(entry_at(1, 1, std::string(apply_pacer::initial_window, 'x')));
  leader_core core{std::move(state)};
  core.on(written(core.start(), core.state()));
  EXPECT_TRUE(core.on(propose{{{.counter = 1}}}).to_append.empty());
  EXPECT_EQ(core.on(applied{.upto = at(1, 2)}).to_append.size(), 1U);
}

} // namespace
} // namespace troupe::raft
