#include "actors/raft/core/invariants.hpp"

#include "actors/raft/core/leader_core.hpp"
#include "messages/ensure.hpp"

namespace troupe::raft {

void check(const replica& state) {
  const auto& log = state.log();
  ensure(log.before_first().index <= state.applied_index(),
         "only applied entries are evicted from memory");
  ensure(state.applied_index() <= state.delivered_index(), "applied index <= delivered index");
  ensure(state.delivered_index() <= state.commit_index(), "only committed entries are applied");
  ensure(state.commit_index() <= log.last().index, "commit index <= last log index");
  ensure(state.durable_index() <= log.last().index, "durable index <= last log index");
  ensure(state.hard().commit <= state.commit_index(), "persisted commit index <= commit index");
  ensure(state.durable_batch() <= state.batch(), "only submitted log batches are persisted");
  ensure(state.membership().at <= log.last().index, "the configuration in force is in the log");
  auto before = log.before_first();
  for (auto i = before.index + 1; i <= log.last().index; i = i + 1) {
    const auto& id = log.at(i).id;
    ensure(id.index == i, "an entry's index matches its log position");
    ensure(id.term >= before.term, "terms in the log never decrease");
    before = id;
  }
  ensure(before.term <= state.term(), "entry term <= current term");
}

void check(const leader_core& leader) {
  check(leader.state());
  const auto last = leader.state().log().last().index;
  ensure(leader.state().hard().voted_for == leader.state().id(), "a leader voted for itself");
  for (const auto& [id, follower] : leader.followers()) {
    ensure(id != leader.state().id(), "a leader does not follow itself");
    ensure(follower.match_index < follower.next_index, "match index < next index");
    ensure(follower.next_index <= last + 1, "next index <= last log index + 1");
    ensure(follower.leaving != leader.state().membership().what.contains(id),
           "the leader's followers match the current configuration");
  }
}

} // namespace troupe::raft
