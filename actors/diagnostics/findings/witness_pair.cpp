#include "actors/diagnostics/findings/witness_pair.hpp"

#include <algorithm>

namespace troupe::diagnostics {

using troupepb::MemberStatus;

bool pair_member::survives_peer() const {
  if (self.alone() || self.witness() == MemberStatus::WITNESS_HELD)
    return true;
  if (self.witness() == MemberStatus::WITNESS_HELD_BY_PEER)
    return peer.witness() == MemberStatus::WITNESS_READY;
  return self.witness() == MemberStatus::WITNESS_READY && !peer.alone()
         && peer.witness() != MemberStatus::WITNESS_HELD;
}

std::vector<pair_member> witness_pair(const troupepb::ClusterStatus& cluster) {
  std::vector<const MemberStatus*> voters;
  for (const auto& member : cluster.members())
    if (!member.learner())
      voters.push_back(&member);
  if (voters.size() != 2
      || std::max(voters[0]->witness(), voters[1]->witness()) <= MemberStatus::WITNESS_UNUSED)
    return {};
  return {{*voters[0], *voters[1]}, {*voters[1], *voters[0]}};
}

std::optional<witness_problem> witness_problem_of(const MemberStatus& member) {
  if (member.state() != MemberStatus::OK)
    return std::nullopt;
  switch (member.witness()) {
  case MemberStatus::WITNESS_NONE:
    return {{"witness_unset", "Only its peer has --witness. Restart it with the same value."}};
  case MemberStatus::WITNESS_STARTING:
    return {{"witness_starting",
             "The witness record is not set up yet. If this lasts, check that both members run "
             "with the same --witness, and that any upgrade is complete."}};
  case MemberStatus::WITNESS_UNAVAILABLE:
    return {{"witness_unavailable",
             "It does not respond, or refuses requests. Start it, or repair the network or the "
             "credentials, or see its own status for a full quota. The log has the error under "
             "\"cannot take the witness's lock\"."}};
  case MemberStatus::WITNESS_MISSING:
    return {{"witness_missing", "Its key does not exist. The leader creates it once both members "
                                "run. If this lasts, check that they have the same --witness."}};
  case MemberStatus::WITNESS_OUTDATED:
    return {
      {"witness_outdated",
       "Its record is void, restored or a copy. The leader replaces it once both members run. If "
       "this lasts, check that they have the same --witness."}};
  case MemberStatus::WITNESS_FOREIGN:
    return {{"witness_foreign",
             "Its key holds a value of another cluster or membership, which is never overwritten. "
             "If the key is in use, choose another. If it is a leftover, as after a restore, "
             "delete it at the witness while both members run."}};
  default:
    return std::nullopt;
  }
}

} // namespace troupe::diagnostics
