#include "actors/apply/feature_tracker.hpp"

#include "messages/bootstrap_record.hpp"
#include "messages/feature_commands.hpp"
#include "messages/feature_level.hpp"

#include <algorithm>
#include <chrono>
#include <ranges>
#include <utility>

namespace troupe::apply {

feature_tracker::feature_tracker(member_id self, bootstrap_id stored)
    : self_(self), status_{.bootstrap = stored} {}

void feature_tracker::on(const configuration& members) {
  if (const auto recorded = bootstrap_id_of(members))
    status_.bootstrap = recorded;
  voters_ = members.voters();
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

// No member waits for an absent one to reach the floor: it must support that level to connect.
std::uint32_t feature_tracker::wanted_level(const raft_status& raft) const {
  const auto level_of = [this](member_id id) -> std::uint32_t {
    const auto found = announced_.by_member.find(id);
    if (found != announced_.by_member.end())
      return found->second.supported_level;
    return id == self_ ? supported_feature_level : 0;
  };
  if (raft.role == raft_role::leader)
    return std::max(minimum_feature_level,
                    std::ranges::min(members_ | std::views::transform(level_of)));
  // A leader of the previous release waits for all members, and this member's writes with it. Its
  // quorum may still include members that are too old, and that the new level would stop.
  const auto connected = std::ranges::count_if(voters_, level_of);
  return level_of(raft.leader) == minimum_feature_level && 2 * connected > std::ssize(voters_)
           ? minimum_feature_level
           : 0;
}

std::optional<blob> feature_tracker::proposal(const raft_status& raft, time_point now) {
  // With an entry of its own term applied, the leader knows the committed members and level.
  if (status_.level >= supported_feature_level || applied_term_ != raft.term || members_.empty())
    return std::nullopt;
  const auto level = wanted_level(raft);
  if (level <= status_.level || (level <= proposed_level_ && now < next_proposal_))
    return std::nullopt;
  proposed_level_ = level;
  next_proposal_ = now + std::chrono::seconds{1};
  return encode_raise_feature_level(level);
}

} // namespace troupe::apply
