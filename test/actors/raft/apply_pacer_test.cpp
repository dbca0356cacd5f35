#include "actors/raft/core/apply_pacer.hpp"
#include "messages/raft.hpp"

#include <array>
#include <gtest/gtest.h>

namespace troupe::raft {
namespace {

using namespace std::chrono_literals;

/// Three stores, of which the first is the leader's, under unlimited demand.
struct paced_stores : testing::Test {
  struct store {
    std::chrono::microseconds per_entry = 1ms;
    std::uint64_t applied = 0;
    std::chrono::nanoseconds busy{0};
    std::chrono::nanoseconds unused{0};
    bool runs = true;
  };

  /// Returns the entries that were admitted per second.
  double run_for(std::chrono::milliseconds span) {
    constexpr auto step = 10ms;
    const auto before = last;
    for (auto left = span; left > 0ms; left -= step) {
      for (pacer.update(voters); pacer.has_room(); ++last)
        pacer.on_append(cost);
      for (std::uint64_t id = 1; id <= stores.size(); ++id)
        advance({id}, stores.at(id - 1), step);
      if (now += step; now % 1500ms == 0ms)
        found_slow += pacer.end_period(voters, 1500ms) ? 1 : 0;
    }
    return static_cast<double>(last - before) / std::chrono::duration<double>{span}.count();
  }

  void advance(member_id id, store& one, std::chrono::nanoseconds span) {
    if (!one.runs)
      return;
    const auto before = one.busy;
    one.unused = one.applied < last ? one.unused + span : 0ns;
    for (; one.applied < last && one.unused >= one.per_entry; one.unused -= one.per_entry) {
      ++one.applied;
      one.busy += one.per_entry;
    }
    const bool responds = id == member_id{1} && builds_responses;
    pacer.on_progress({.from = id,
                       .applied = {one.applied},
                       .busy_ns = static_cast<std::uint64_t>(one.busy.count())},
                      responds ? one.busy - before : 0ns);
  }

  std::chrono::nanoseconds backlog_of(const store& one) const {
    return one.per_entry * (last - one.applied);
  }

  electorate voters{.incoming = {{1}, {2}, {3}}};
  apply_pacer pacer{{1}, 500ms, {}};
  std::array<store, 3> stores;
  std::size_t cost = 4096;
  std::uint64_t last = 0;
  std::chrono::milliseconds now{0};
  bool builds_responses = false;
  int found_slow = 0;
};

TEST_F(paced_stores, the_backlog_follows_the_target_whatever_an_entry_costs) {
  for (const auto per_entry : {100us, 20'000us, 1000us}) {
    stores[0].per_entry = stores[1].per_entry = stores[2].per_entry = per_entry;
    run_for(200s);
    EXPECT_NEAR(run_for(10s) * static_cast<double>(per_entry.count()), 1e6, 2e4);
    EXPECT_LT(backlog_of(stores[0]), 550ms);
  }
  EXPECT_EQ(found_slow, 0);
}

TEST_F(paced_stores, the_backlog_stays_short_at_the_start_and_when_the_estimates_fall) {
  stores[0].per_entry = stores[1].per_entry = stores[2].per_entry = 20ms;
  for (const auto estimate : {operation_cost, scan_cost, operation_cost}) {
    cost = estimate;
    for (int i = 0; i < 200; ++i) {
      run_for(100ms);
      ASSERT_LT(backlog_of(stores[0]), 1s) << estimate;
    }
  }
}

TEST_F(paced_stores, light_load_does_not_open_the_window_for_a_burst_of_costly_entries) {
  cost = scan_cost;
  for (int i = 0; i < 1000; ++i, ++last) {
    for (std::uint64_t id = 1; id <= stores.size(); ++id)
      advance({id}, stores.at(id - 1), 10ms);
    pacer.on_append(cost);
  }
  stores[0].per_entry = stores[1].per_entry = 50ms;
  run_for(10ms);
  EXPECT_LT(backlog_of(stores[0]), 1s);
}

TEST_F(paced_stores, two_slow_followers_set_the_pace) {
  stores[1].per_entry = stores[2].per_entry = 5ms;
  run_for(10s);
  EXPECT_NEAR(run_for(60s), 200, 4);
  EXPECT_LT(backlog_of(stores[1]), 600ms);
}

TEST_F(paced_stores, one_slow_follower_slows_no_other_member) {
  stores[2].per_entry = 5ms;
  run_for(5s);
  EXPECT_NEAR(run_for(20s), 1000, 20);
  EXPECT_GT(pacer.quorum_applied().value, stores[2].applied);
}

TEST_F(paced_stores, writes_continue_while_a_follower_that_has_become_necessary_catches_up) {
  stores[2].runs = false;
  run_for(30s);
  stores[2].runs = true;
  stores[1].runs = false;
  run_for(2s);
  EXPECT_NEAR(run_for(10s), 250, 20);
  run_for(60s);
  EXPECT_LT(backlog_of(stores[2]), 600ms);
}

TEST_F(paced_stores, a_fast_follower_that_catches_up_adds_nothing_to_the_backlog_of_a_slow_quorum) {
  stores[2].runs = false;
  run_for(30s);
  stores[2].runs = true;
  stores[1].per_entry = 10ms;
  run_for(20s);
  EXPECT_LT(backlog_of(stores[1]), 600ms);
}

TEST_F(paced_stores, only_a_leader_that_alone_is_much_slower_is_found_slow) {
  stores[0].per_entry = 2ms;
  run_for(30s);
  stores[0].per_entry = stores[1].per_entry = 5ms;
  run_for(30s);
  EXPECT_EQ(found_slow, 0);
  stores[1].per_entry = 1ms;
  run_for(5s);
  EXPECT_GT(found_slow, 0);
}

TEST_F(paced_stores, building_responses_does_not_make_a_leader_slow) {
  stores[0].per_entry = 10ms;
  builds_responses = true;
  run_for(30s);
  EXPECT_EQ(found_slow, 0);
  EXPECT_LT(backlog_of(stores[0]), 550ms);
}

TEST_F(paced_stores, a_quarantined_follower_neither_holds_writes_back_nor_counts_as_ahead) {
  stores[1].runs = stores[2].runs = false;
  pacer.on_progress({.from = {2}, .applied = {1}, .quarantined = true});
  run_for(5s);
  EXPECT_NEAR(run_for(10s), 1000, 20);
  EXPECT_EQ(pacer.quorum_applied(), log_index{});
}

TEST_F(paced_stores, writes_continue_while_the_peer_of_a_lone_leader_catches_up) {
  voters.incoming = {{1}};
  stores[1].runs = false;
  pacer.on_progress({.from = {2}});
  run_for(10s);
  stores[1].runs = true;
  run_for(100ms);
  voters.incoming = {{1}, {2}};
  for (int i = 0; i < 20; ++i)
    ASSERT_GT(run_for(1s), 250);
  EXPECT_LT(backlog_of(stores[1]), 1s);
}

TEST_F(paced_stores, a_follower_is_slow_if_it_is_mostly_busy_and_the_leader_is_not) {
  stores[1].per_entry = stores[2].per_entry = 3ms;
  for (const auto own : {500us, 2000us}) {
    stores[0].per_entry = own;
    run_for(3s);
    EXPECT_EQ(pacer.is_slow({2}), own == 500us);
  }
}

TEST_F(paced_stores, idle_followers_do_not_make_a_busy_leader_slow) {
  run_for(1500ms);
  stores[1].runs = stores[2].runs = false;
  for (int period = 1; period <= 3; ++period) {
    pacer.on_progress({.from = {1}, .applied = {last}, .busy_ns = period * 3'000'000'000ULL});
    EXPECT_FALSE(pacer.end_period(voters, 1500ms));
  }
}

TEST_F(paced_stores, a_slow_log_lets_more_entries_share_each_fsync) {
  for (pacer.update(voters, true); pacer.has_room(); ++last)
    pacer.on_append(cost);
  EXPECT_EQ(last * cost, apply_pacer::max_window / 4);
}

TEST_F(paced_stores, the_window_grows_to_what_a_store_applies_in_the_target_time) {
  run_for(500ms);
  EXPECT_GT(backlog_of(stores[0]), 400ms);
  EXPECT_LT(backlog_of(stores[0]), 550ms);
}

} // namespace
} // namespace troupe::raft
