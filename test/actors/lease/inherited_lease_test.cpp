// The lifetime and the log traffic of leases across leader changes.

#include "test/actors/lease/lease_member.hpp"

#include <gtest/gtest.h>

namespace troupe::lease {
namespace {

using namespace std::chrono_literals;

struct inherited_lease_test : testing::Test, lease_member {
  /// Grants a lease, calls `change` once per period, and returns how many seconds the lease lived.
  template <class Change>
  double lifetime(int ttl, std::chrono::milliseconds period, const Change& change) {
    grant(5, ttl);
    auto lived = 0ms;
    while (core->size() > 0 && lived < ttl * 10s) {
      pass(tick_period);
      lived += tick_period;
      if (lived % period == 0ms)
        change();
    }
    return std::chrono::duration<double>{lived}.count();
  }
};

TEST_F(inherited_lease_test, abandoned_lease_ends_at_any_rate_of_leader_changes) {
  for (auto period = 100ms; period < 12s; period += 300ms) {
    const auto lived = lifetime(10, period, [this] { elect(); });
    EXPECT_GE(lived, 10) << period.count();
    EXPECT_LE(lived, 25) << period.count();
  }
}

TEST_F(inherited_lease_test, abandoned_lease_ends_although_the_only_member_keeps_restarting) {
  for (auto period = 2100ms; period < 12s; period += 700ms) {
    const auto lived = lifetime(10, period, [this] { restart(); });
    EXPECT_GE(lived, 10) << period.count();
    EXPECT_LE(lived, 30) << period.count();
  }
}

TEST_F(inherited_lease_test, lease_that_is_renewed_at_the_last_moment_survives) {
  grant(5, 10);
  for (int step = 1; step < 100; ++step) {
    pass(1100ms);
    elect();
    if (step % 9 == 0) {
      ASSERT_EQ(renew(5), "5=10");
    }
  }
}

TEST_F(inherited_lease_test, checkpoint_counts_down_on_a_follower_but_not_without_a_leader) {
  grant(5, 60);
  elect();
  pass(30s);
  elect(2);
  pass(10s);
  elect(0);
  pass(100s);
  elect();
  EXPECT_EQ(core->find({5}, now).value().remaining_seconds, 21);
}

TEST_F(inherited_lease_test, delayed_renewal_reaches_the_successor_of_a_stuck_leader) {
  grant(5, 10);
  elect();
  pass(5s);
  elect(2);
  pass(20s);
  elect();
  pass(900ms);
  EXPECT_EQ(renew(5), "5=10");
}

TEST_F(inherited_lease_test, checkpoint_of_a_deposed_leader_shortens_nothing) {
  grant(5, 10);
  elect();
  commits = false;
  pass(5s);
  EXPECT_EQ(renew(5), "") << "a checkpoint is proposed";
  elect();
  EXPECT_EQ(responses(), "5=10");
  commits = true;
  run();
  restart();
  EXPECT_EQ(core->find({5}, now).value().remaining_seconds, 10);
}

TEST_F(inherited_lease_test, occasional_failovers_log_nothing_for_a_renewed_lease) {
  grant(5, 9);
  for (int step = 0; step < 20; ++step) {
    if (step % 5 == 0)
      elect();
    pass(3s);
    ASSERT_EQ(renew(5), "5=9");
  }
  EXPECT_EQ(checkpoints, 0);
}

// Kubernetes attaches its events to such leases.
TEST_F(inherited_lease_test, leader_changes_add_few_checkpoints_to_a_long_unrenewed_lease) {
  EXPECT_EQ(lifetime(3660, 1h, [] {}), 3660);
  EXPECT_EQ(std::exchange(checkpoints, 0), 11);
  EXPECT_LT(lifetime(3660, 20s, [this] { elect(); }), 3720);
  EXPECT_LE(checkpoints, 13);
}

} // namespace
} // namespace troupe::lease
