#include "actors/sim/cluster/raft_oracle.hpp"
#include "test/actors/raft/leading.hpp"

#include <gtest/gtest.h>

namespace troupe::sim {
namespace {

/// Shows the oracle a leader that has committed entry 1, and then a restart with entry 2 applied:
/// the leader crashed in the step that committed it. Returns the entries that count as committed.
std::uint64_t commits_after_unobserved_step(const raft::replica& leader) {
  raft_oracle oracle;
  oracle.stepped(raft::us, leader, raft_role::leader);
  EXPECT_EQ(oracle.seen().committed, 1U);
  raft::recovered_state found;
  found.hard.term = leader.term();
  found.hard.voted_for = raft::us;
  found.entries = {leader.log().at(log_index{1}), raft::entry_at(1, 2)};
  found.applied = raft::at(1, 2);
  oracle.started(raft::us, found);
  return oracle.seen().committed;
}

TEST(raft_oracle, accepts_what_a_single_voter_committed_in_the_step_that_it_crashed_in) {
  raft::leading leader{{.term = 1, .voters = {raft::us}}};
  leader.written(leader.opening);
  EXPECT_EQ(commits_after_unobserved_step(leader.core.state()), 2U);
}

TEST(raft_oracle, takes_no_commit_from_the_restart_of_one_voter_of_three) {
  const raft::established leader;
  EXPECT_EQ(commits_after_unobserved_step(leader.core.state()), 1U);
}

} // namespace
} // namespace troupe::sim
