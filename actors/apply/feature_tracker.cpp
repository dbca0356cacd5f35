#include "actors/apply/feature_tracker.hpp"

#include "messages/bootstrap_record.hpp"
#include "messages/feature_commands.hpp"
#include "messages/feature_level.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

namespace troupe::apply {

feature_tracker::feature_tracker(member_id self, bootstrap_id stored)
    : self_(self), status_{.bootstrap = stored} {}

void feature_tracker::on(const configuration& members) {
  if (const auto recorded = bootstrap_id_of(members))
    status_.bootstrap = recorded;
  members_.clear();
  for (const auto& [id, member] : members.everyone())
    members_.push_back(id);
  update();
}

void feature_tracker::on(peer_features announced) {
  announced_ = std::move(announced);
  update();
}

void feature_tracker::on_applied(entry_id upto, std::uint32_t level) {
  applied_term_ = upto.term;
  status_.level = level;
  update();
}

void feature_tracker::update() {
  status_.waiting_for = {};
  if (status_.level >= supported_feature_level)
    return;
  const auto holds_back = std::ranges::find_if(members_, [this](member_id id) {
    const auto found = announced_.by_member.find(id);
    return id != self_
           && (found == announced_.by_member.end()
               || found->second.supported_level < supported_feature_level);
  });
  if (holds_back != members_.end())
    status_.waiting_for = *holds_back;
}

std::optional<blob> feature_tracker::proposal(const raft_status& raft, time_point now) {
  // With an entry of its own term applied, the leader knows the committed members and level.
  if (status_.level >= supported_feature_level || raft.role != raft_role::leader
      || applied_term_ != raft.term || members_.empty() || now < next_proposal_)
    return std::nullopt;
  auto common = supported_feature_level;
  for (const auto id : members_)
    if (id != self_)
      common = std::min(common, announced_.by_member[id].supported_level);
  if (common <= status_.level)
    return std::nullopt;
  next_proposal_ = now + std::chrono::seconds{1};
  return encode_raise_feature_level(common);
}

} // namespace troupe::apply
