#include "actors/raft/core/health_monitor.hpp"

#include <algorithm>
#include <array>
#include <functional>
#include <gtest/gtest.h>

namespace troupe::raft {
namespace {

using namespace std::chrono_literals;

/// The monitors of three connected voters. The first leads, and commits an entry at every tick.
class health_monitors : public ::testing::Test {
protected:
  static constexpr auto tick_length = 50ms;
  static constexpr auto hung = 24h;

  /// A stage that takes the waiting work in batches.
  struct stage {
    std::chrono::milliseconds takes{0};
    std::chrono::milliseconds busy_for{0};
    std::uint64_t taken = 0;
    std::uint64_t done = 0;
    std::uint64_t batch_limit = 10'000;

    std::uint64_t advance(std::uint64_t submitted) {
      if (taken == done) {
        taken = std::min(submitted, done + batch_limit);
        busy_for = 0ms;
      }
      if (busy_for >= takes)
        done = taken;
      busy_for += tick_length;
      return done;
    }
  };

  struct monitored {
    health_monitor monitor;
    stage log;
    stage apply;
    store_sample store{};
  };

  void run_for(std::chrono::milliseconds span, const std::function<void()>& each_tick = {}) {
    for (; span > 0ms; span -= tick_length) {
      commit += entries_per_tick;
      if (each_tick)
        each_tick();
      std::array applied{leader.apply.done, second.apply.done, third.apply.done};
      std::ranges::sort(applied);
      for (auto* each : {&third, &second, &leader}) {
        if (!is_cut)
          each->monitor.on_quorum_applied({applied[1]});
        advance(*each);
      }
      handovers += leader.monitor.take_handover() ? 1 : 0;
    }
  }

  void advance(monitored& one) {
    const auto durable = one.log.advance(commit);
    const auto report = one.monitor.on_tick({.leader = {1},
                                             .voters = {.incoming = {{1}, {2}, {3}}},
                                             .batch = commit,
                                             .durable_batch = durable,
                                             .commit = {commit},
                                             .delivered = {durable},
                                             .applied = {one.apply.advance(durable)},
                                             .store = one.store});
    reports += report ? 1 : 0;
    for (auto* other : {&leader, &second, &third})
      if (report && other != &one && !is_cut)
        one.monitor.on(other->monitor.on(*report).value());
  }

  monitored leader{{{1}, tick_length, 20, 1s}};
  monitored second{{{2}, tick_length, 20, 1s}};
  monitored third{{{3}, tick_length, 20, 1s}};
  std::uint64_t commit = 0;
  int reports = 0;
  std::uint64_t entries_per_tick = 1;
  unsigned handovers = 0;
  bool is_cut = false;
};

TEST_F(health_monitors, healthy_members_exchange_no_reports) {
  run_for(60s);
  EXPECT_EQ(reports, 0);
  EXPECT_EQ(leader.monitor.verdict(), member_health{});
}

TEST_F(health_monitors, a_slow_log_is_reported_although_all_members_have_it) {
  const auto set_fsyncs = [&](std::chrono::milliseconds takes) {
    leader.log.takes = second.log.takes = third.log.takes = takes;
    run_for(3s);
  };
  set_fsyncs(100ms);
  EXPECT_EQ(leader.monitor.status(), member_health{});
  set_fsyncs(800ms);
  EXPECT_EQ(leader.monitor.status(), member_health{.has_slow_log = true});
  set_fsyncs(0ms);
  EXPECT_EQ(leader.monitor.status(), member_health{});
}

TEST_F(health_monitors, a_member_that_is_an_fsync_behind_equally_slow_ones_keeps_serving) {
  leader.log.takes = second.log.takes = 2500ms;
  third.log.takes = 3500ms;
  run_for(120s, [&] { ASSERT_TRUE(third.monitor.verdict().serving); });
}

TEST_F(health_monitors, a_leader_with_a_hung_store_hands_over_and_recovers) {
  leader.apply.takes = hung;
  run_for(2s);
  EXPECT_EQ(leader.monitor.verdict(), (member_health{health_cause::apply_stalled, false, false}));
  EXPECT_EQ(handovers, 1U);
  EXPECT_TRUE(leader.monitor.defers_campaign());
  leader.apply.takes = 0ms;
  run_for(1s);
  EXPECT_EQ(leader.monitor.verdict(), member_health{});
  EXPECT_FALSE(leader.monitor.defers_campaign());
}

TEST_F(health_monitors, stores_that_all_stall_one_entry_apart_keep_serving) {
  run_for(1s);
  leader.apply.takes = hung;
  run_for(tick_length);
  second.apply.takes = third.apply.takes = hung;
  run_for(2500ms);
  EXPECT_TRUE(leader.monitor.verdict().serving);
  EXPECT_EQ(handovers, 0U);
}

TEST_F(health_monitors, a_slow_log_keeps_serving_and_its_handovers_are_rate_limited) {
  leader.log.takes = 200ms;
  run_for(30s);
  EXPECT_EQ(leader.monitor.verdict(), member_health{health_cause::log_slow});
  EXPECT_EQ(handovers, 1U);
  run_for(5s);
  EXPECT_EQ(handovers, 2U);
  leader.log.takes = 0ms;
  run_for(1s);
  EXPECT_EQ(leader.monitor.verdict(), member_health{});
}

TEST_F(health_monitors, a_slow_store_hands_over_only_while_it_still_lags) {
  leader.monitor.on_slow_store();
  run_for(500ms);
  EXPECT_EQ(handovers, 0U);
  leader.apply.takes = 500ms;
  run_for(500ms);
  EXPECT_EQ(handovers, 1U);
}

TEST_F(health_monitors, a_slow_log_stays_if_no_quorum_is_faster) {
  leader.log.takes = second.log.takes = 2s;
  run_for(30s);
  EXPECT_EQ(handovers, 0U);
  EXPECT_TRUE(leader.monitor.waits_for_log({2}));
  EXPECT_FALSE(leader.monitor.waits_for_log({3}));
}

TEST_F(health_monitors, a_large_request_that_the_followers_finish_first_moves_nothing) {
  leader.apply.takes = second.apply.takes = third.apply.takes = hung;
  run_for(4s);
  second.apply.takes = third.apply.takes = 0ms;
  run_for(6s);
  leader.apply.takes = 0ms;
  leader.apply.batch_limit = 5;
  run_for(4s);
  EXPECT_EQ(leader.monitor.verdict(), member_health{});
  EXPECT_EQ(handovers, 0U);
}

TEST_F(health_monitors, a_store_that_hung_during_a_partition_hands_over_soon_after_it) {
  is_cut = true;
  leader.apply.takes = hung;
  run_for(4s);
  EXPECT_EQ(handovers, 0U);
  is_cut = false;
  run_for(2s);
  EXPECT_EQ(handovers, 1U);
}

TEST_F(health_monitors, a_quorum_that_falls_behind_one_fast_member_keeps_serving) {
  entries_per_tick = 10;
  leader.apply.batch_limit = second.apply.batch_limit = 2;
  run_for(60s, [&] {
    ASSERT_EQ(leader.monitor.verdict(), member_health{});
    ASSERT_EQ(second.monitor.verdict(), member_health{});
  });
  EXPECT_EQ(handovers, 0U);
}

TEST_F(health_monitors, a_follower_that_drifts_behind_refuses_calls_and_keeps_its_watches) {
  entries_per_tick = 10;
  third.apply.batch_limit = 8;
  run_for(120s, [&] {
    const auto& verdict = third.monitor.verdict();
    ASSERT_TRUE(verdict.serving || verdict.keeps_watches);
  });
  third.apply.takes = hung;
  run_for(2s); // a large request
  EXPECT_EQ(third.monitor.verdict(), (member_health{health_cause::lagging, false, false, true}));
  third.apply.takes = 0ms;
  third.apply.batch_limit = 10'000;
  run_for(1s);
  EXPECT_EQ(third.monitor.verdict(), member_health{});
}

TEST_F(health_monitors, a_follower_far_below_the_quorums_rate_ends_its_watches) {
  entries_per_tick = 10;
  third.apply.batch_limit = 2;
  run_for(7s);
  EXPECT_EQ(third.monitor.verdict(), (member_health{health_cause::lagging, false, false, false}));
}

TEST_F(health_monitors, a_follower_lags_by_entries_that_it_has_not_received) {
  run_for(4s, [&] { third.monitor.on_quorum_applied({1'000'000}); });
  EXPECT_EQ(third.monitor.verdict().cause, health_cause::lagging);
}

TEST_F(health_monitors, a_follower_learns_from_its_peer_that_it_lags) {
  is_cut = true;
  run_for(4s, [&] { third.monitor.on_peer_applied({1}, {1'000'000}); });
  EXPECT_EQ(third.monitor.verdict(), member_health{}) << "the leader alone is no quorum";
  run_for(4s, [&] { third.monitor.on_peer_applied({2}, {1'000'000}); });
  EXPECT_EQ(third.monitor.verdict().cause, health_cause::lagging);
}

TEST_F(health_monitors, a_peers_earlier_stall_does_not_delay_a_handover) {
  second.apply.takes = third.apply.takes = hung;
  run_for(20s);
  second.apply.takes = third.apply.takes = 0ms;
  run_for(2s);
  leader.apply.takes = hung;
  run_for(2s);
  EXPECT_EQ(handovers, 1U);
}

TEST_F(health_monitors, a_leader_that_alone_stays_hung_after_a_shared_stall_hands_over) {
  leader.log.takes = second.log.takes = third.log.takes = hung;
  run_for(60s);
  EXPECT_TRUE(leader.monitor.is_degraded({2}));
  second.log.takes = third.log.takes = 0ms;
  run_for(5s);
  EXPECT_FALSE(leader.monitor.waits_for_log({2}));
  run_for(11s);
  EXPECT_EQ(handovers, 1U);
}

TEST_F(health_monitors, a_member_serves_again_when_the_others_are_as_slow) {
  second.log.takes = hung;
  run_for(2s);
  EXPECT_FALSE(second.monitor.verdict().serving);
  leader.log.takes = second.log.takes = third.log.takes = 900ms;
  run_for(5s);
  EXPECT_EQ(second.monitor.verdict(), member_health{});
}

TEST_F(health_monitors, members_whose_logs_all_hang_keep_serving) {
  leader.log.takes = second.log.takes = third.log.takes = hung;
  run_for(5s);
  EXPECT_EQ(leader.monitor.verdict(), (member_health{health_cause::log_stalled, true, false}));
  EXPECT_EQ(handovers, 0U);
}

TEST_F(health_monitors, the_member_whose_log_hung_first_keeps_serving_too) {
  third.log.takes = hung;
  run_for(200ms);
  leader.log.takes = second.log.takes = hung;
  run_for(20s, [&] { EXPECT_TRUE(third.monitor.verdict().serving); });
}

TEST_F(health_monitors, a_hung_flush_is_reported_while_it_lasts) {
  leader.store.flushes_begun = 1;
  run_for(16s);
  EXPECT_EQ(leader.monitor.verdict(), member_health{health_cause::flush_stalled});
  leader.store.flushes_done = 1;
  run_for(1s);
  EXPECT_EQ(leader.monitor.verdict(), member_health{});
}

TEST_F(health_monitors, a_follower_whose_responses_are_lost_stops_serving) {
  run_for(3s, [&] { second.monitor.on_append({1}, {5}, true); });
  EXPECT_EQ(second.monitor.verdict(),
            (member_health{health_cause::replication_stalled, false, false}));
  run_for(1s, [&] { second.monitor.on_append({1}, {commit}, true); });
  EXPECT_EQ(second.monitor.verdict(), member_health{});
}

TEST_F(health_monitors, a_lost_link_counts_only_while_the_leader_still_sends) {
  second.monitor.on_link({1}, false);
  run_for(3s, [&] { second.monitor.on_append({1}, {5}, false); });
  EXPECT_FALSE(second.monitor.verdict().serving);
  run_for(2s);
  EXPECT_EQ(second.monitor.verdict(), member_health{});
}

// docs/operate/failures.md states these times.
TEST_F(health_monitors, each_verdict_comes_at_its_threshold) {
  using enum health_cause;
  const auto time_to = [&](health_cause cause, const std::function<void()>& each_tick = {}) {
    auto time = -tick_length; // the first tick only starts the wait
    for (; third.monitor.verdict().cause != cause && time < 1min; time += tick_length)
      run_for(tick_length, each_tick);
    leader.log.takes = second.log.takes = third.log.takes = 0ms;
    leader.apply.takes = second.apply.takes = third.apply.takes = 0ms;
    third.store.flushes_done = third.store.flushes_begun;
    run_for(20s);
    return time.count();
  };
  third.log.takes = hung;
  EXPECT_EQ(time_to(log_stalled), 1500);
  third.apply.takes = hung;
  EXPECT_EQ(time_to(apply_stalled), 1500);
  leader.log.takes = second.log.takes = third.log.takes = hung;
  EXPECT_EQ(time_to(log_stalled), 4000);
  leader.apply.takes = second.apply.takes = third.apply.takes = hung;
  EXPECT_EQ(time_to(apply_stalled), 15'000);
  ++third.store.flushes_begun;
  EXPECT_EQ(time_to(flush_stalled), 15'000);
  EXPECT_EQ(time_to(replication_stalled, [&] { third.monitor.on_append({1}, {5}, true); }), 2000);
  EXPECT_EQ(time_to(lagging, [&] { third.monitor.on_quorum_applied({1'000'000}); }), 3000);
}

TEST_F(health_monitors, a_verdict_improves_only_after_half_a_second) {
  third.apply.takes = hung;
  run_for(2s);
  third.apply.takes = 0ms;
  run_for(450ms);
  EXPECT_FALSE(third.monitor.verdict().serving);
  run_for(50ms);
  EXPECT_TRUE(third.monitor.verdict().serving);
}

TEST_F(health_monitors, a_member_that_stopped_serving_must_get_within_a_second_to_serve_again) {
  for (const auto slow : {&monitored::log, &monitored::apply}) {
    (third.*slow).takes = 1400ms;
    run_for(slow == &monitored::log ? 0s : 10s,
            [&] { ASSERT_TRUE(third.monitor.verdict().serving); });
    (third.*slow).takes = hung;
    run_for(5s);
    (third.*slow).takes = 1400ms;
    run_for(10s, [&] { ASSERT_FALSE(third.monitor.verdict().serving); });
    EXPECT_EQ(third.monitor.verdict().cause == health_cause::log_stalled, slow == &monitored::log);
    (third.*slow).takes = 0ms;
    run_for(1s);
    EXPECT_TRUE(third.monitor.verdict().serving);
  }
}

TEST_F(health_monitors, a_follower_that_falls_far_behind_after_a_long_run_ends_its_watches) {
  run_for(20s);
  run_for(6s, [&] { third.monitor.on_quorum_applied({1'000'000}); });
  EXPECT_FALSE(third.monitor.verdict().keeps_watches);
}

TEST_F(health_monitors, late_responses_are_no_fault_while_the_quorum_needs_this_member) {
  entries_per_tick = 0;
  for (const std::uint64_t quorum_applied : {5, 6}) {
    commit = quorum_applied;
    run_for(3s, [&] { second.monitor.on_append({1}, {5}, true); });
    EXPECT_EQ(second.monitor.verdict().serving, quorum_applied == 5);
  }
}

TEST_F(health_monitors, a_restored_link_counts_again) {
  second.monitor.on_link({1}, false);
  second.monitor.on_link({1}, true);
  run_for(3s, [&] { second.monitor.on_append({1}, {5}, false); });
  EXPECT_TRUE(second.monitor.verdict().serving);
}

TEST_F(health_monitors, a_report_counts_for_an_election_timeout_and_only_from_a_voter) {
  for (const auto from : {member_id{2}, member_id{9}})
    leader.monitor.on(
      {.from = from, .leader = {1}, .window_ms = 1, .log_lag_ms = 100, .healthy = false});
  run_for(950ms);
  EXPECT_TRUE(leader.monitor.is_degraded({2}) && leader.monitor.waits_for_log({2}));
  EXPECT_FALSE(leader.monitor.is_degraded({9}));
  run_for(50ms);
  EXPECT_FALSE(leader.monitor.is_degraded({2}) || leader.monitor.waits_for_log({2}));
}

TEST_F(health_monitors, a_peer_that_has_applied_less_does_not_count_as_faster) {
  second.apply.takes = third.apply.takes = hung;
  run_for(500ms);
  leader.log.takes = hung;
  run_for(2s);
  EXPECT_TRUE(leader.monitor.verdict().serving);
}

TEST(lag_tracker,
     work_is_slow_from_the_third_slow_completion_until_a_fast_one_or_ten_idle_seconds) {
  lag_tracker tracker{1s};
  lag_tracker::duration now{0};
  std::uint64_t number = 0;
  const auto slow_for_after = [&](lag_tracker::duration takes) {
    tracker.sample(now, number + 1, number);
    tracker.sample(now += takes, number + 1, number);
    ++number;
    tracker.sample(now, number, number);
    return tracker.slow_for();
  };
  for (const bool idles : {false, true}) {
    for (const auto expected : {0s, 0s, 3s})
      EXPECT_EQ(slow_for_after(1s), expected);
    tracker.sample(now += 9s, number, number);
    EXPECT_EQ(tracker.slow_for(), 3s);
    idles ? tracker.sample(now += 1s, number, number) : static_cast<void>(slow_for_after(999ms));
    EXPECT_EQ(tracker.slow_for(), 0s);
  }
}

} // namespace
} // namespace troupe::raft
