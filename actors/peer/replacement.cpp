#include "actors/peer/replacement.hpp"

#include "messages/bootstrap_record.hpp"

#include <algorithm>

namespace troupe::peer {

observed_member observation_of(const rejoin_status_v1& status, member_id id) {
  const auto found = std::ranges::find(status.members, id, &observed_member::id);
  return found == status.members.end() ? observed_member{} : *found;
}

std::optional<configuration_change> replacement_for(const rejoin_request_v1& request,
                                                    const description_v1& own,
                                                    const rejoin_status_v1& status) {
  const auto now = decode_configuration(own.configuration);
  if (!status.accepts_rejoin || request.cluster != own.cluster || request.new_id == member_id{}
      || request.new_id.value >= bootstrap_id_tag || !now || !now->members.contains(request.old_id)
      || request.old_id == own.member || observation_of(status, request.old_id).connected)
    return std::nullopt;
  using enum configuration_step::what;
  const auto add = now->coming_voters().contains(request.old_id) ? add_coming_voter : add_learner;
  configuration_change change{
    {{remove, request.old_id, {}, {}},
     {add, request.new_id, now->members.at(request.old_id).peer_urls, request.name}}};
  for (const auto& started : own.started) {
    if (started.member == request.old_id && started.name != request.name)
      return std::nullopt;
    change.started.push_back(started.member);
  }
  return change;
}

} // namespace troupe::peer
