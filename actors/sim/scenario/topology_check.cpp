#include "actors/sim/scenario/topology_check.hpp"

#include <fmt/format.h>

namespace troupe::sim {

std::string unsettled_topology(cluster& members) {
  const auto& now = members.oracle().members();
  const auto& leader = *members.node(members.leader()).role().state;
  const bool is_pair = leader.config().has_witness && now.voters().size() == 2;
  if (is_pair
      && (members.witness().holder_in(now.witness_epoch) != member_id{}
          || members.witness().has_swaps_in_flight()))
    return "the witness has no free lock of the pair's epoch";
  for (node_number number = 1; number <= members.size(); ++number) {
    const auto& node = members.node(number);
    if (!node.is_up())
      continue;
    const auto priority = node.config().leader_priority;
    if (now.priority_of(node.id()) != priority)
      return fmt::format("the configuration lacks the priority of n{}", number);
    if (!now.is_voter(node.id()))
      continue;
    if (priority > leader.config().leader_priority && !now.is_pinned(leader.id(), leader.term()))
      return fmt::format("n{} has a higher priority than the leader", number);
    if (const auto* state = node.role().state;
        is_pair && (state == nullptr || state->witness().state() != witness_state::ready))
      return fmt::format("n{} does not report the witness as ready", number);
  }
  return {};
}

} // namespace troupe::sim
