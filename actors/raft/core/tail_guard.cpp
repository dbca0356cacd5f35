#include "actors/raft/core/tail_guard.hpp"

namespace troupe::raft {

void tail_guard::note_log(member_id peer, entry_id end, bool is_torn) {
  if (end >= last_) {
    shorter_.erase(peer);
    return;
  }
  auto& known = shorter_[peer];
  known = {end, now_, known.is_torn || is_torn};
}

bool tail_guard::on_leaderless_tick(member_id self, const electorate& voters,
                                    bool holds_witness_lock, unsigned election_timeout_ticks) {
  // A member without a state campaigns after up to eight election timeouts.
  constexpr std::uint64_t expiry_timeouts = 10;
  constexpr unsigned grace_timeouts = 5;
  if (was_synced_ || !voters.contains(self))
    return false;
  ++now_;
  std::erase_if(shorter_, [&](const auto& each) {
    return !voters.contains(each.first)
           || now_ - each.second.seen_at > expiry_timeouts * election_timeout_ticks;
  });
  const auto may_have_had = [&](member_id id) {
    return !shorter_.contains(id) || shorter_.at(id).is_torn ? last_ : shorter_.at(id).last;
  };
  required_ = std::min(required_, reached_by_quorum(voters, may_have_had));

  // Several torn tails point to a power cut, after which any quorum must be able to elect. A member
  // with an intact copy that is running wins within the grace period.
  const bool is_power_cut =
    std::ranges::any_of(shorter_, [](const auto& each) { return each.second.is_torn; })
    && is_quorum(voters, [&](member_id id) { return id == self || shorter_.contains(id); });
  grace_ticks_ = is_power_cut || holds_witness_lock ? grace_ticks_ + 1 : 0;
  if (grace_ticks_ >= grace_timeouts * election_timeout_ticks
      || is_quorum(voters, [&](member_id id) { return id == self; })) {
    entry_id longest;
    for (const auto& [id, candidate] : shorter_)
      longest = std::max(longest, candidate.last);
    required_ = std::min(required_, longest);
  }
  return (now_ - 1) % election_timeout_ticks == 0;
}

} // namespace troupe::raft
