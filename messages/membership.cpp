#include "messages/membership.hpp"

#include "messages/proto/record.pb.h"

#include <algorithm>
#include <utility>

namespace troupe {

namespace {

using members_by_id = std::map<member_id, configured_member>;
using member_records = google::protobuf::RepeatedPtrField<record::MemberRecord>;

void write(const members_by_id& members, member_records& to) {
  for (const auto& [id, member] : members) {
    auto& each = *to.Add();
    each.set_id(id.value);
    each.set_name(member.name);
    each.set_is_learner(member.is_learner);
    each.set_awaits_vote(member.awaits_vote);
    if (member.leader_priority != default_leader_priority)
      each.set_leader_priority(member.leader_priority);
    if (member.announced_priority != default_leader_priority)
      each.set_announced_priority(member.announced_priority);
    each.mutable_peer_urls()->Add(member.peer_urls.begin(), member.peer_urls.end());
  }
}

/// @returns whether every record is of another member, and of one.
bool read(const member_records& from, members_by_id& members) {
  for (const auto& each : from) {
    configured_member member{.is_learner = each.is_learner(),
                             .peer_urls = {each.peer_urls().begin(), each.peer_urls().end()},
                             .name = each.name(),
                             .awaits_vote = each.awaits_vote()};
    if (each.has_leader_priority())
      member.leader_priority = each.leader_priority();
    if (each.has_announced_priority())
      member.announced_priority = each.announced_priority();
    if (each.id() == 0 || !members.emplace(member_id{each.id()}, std::move(member)).second)
      return false;
  }
  return true;
}

bool parse(const blob& payload, google::protobuf::MessageLite& into) {
  return into.ParseFromArray(payload.view().data(), static_cast<int>(payload.size()));
}

} // namespace

std::set<member_id> configuration::voters() const {
  std::set<member_id> result;
  for (const auto& [id, member] : members)
    if (!member.is_learner)
      result.insert(id);
  return result;
}

std::set<member_id> configuration::learners() const {
  std::set<member_id> result;
  for (const auto& [id, member] : members)
    if (member.is_learner)
      result.insert(id);
  return result;
}

std::set<member_id> configuration::coming_voters() const {
  std::set<member_id> result;
  for (const auto& [id, member] : members)
    if (!member.is_learner || member.awaits_vote)
      result.insert(id);
  return result;
}

bool configuration::has_priorities() const {
  return std::ranges::any_of(members, [&](const auto& each) {
    return each.second.leader_priority != members.begin()->second.leader_priority;
  });
}

std::uint32_t configuration::priority_of(member_id id) const {
  const auto found = members.find(id);
  return found == members.end() ? 0 : found->second.leader_priority;
}

bool configuration::is_voter(member_id id) const {
  auto found = members.find(id);
  return outgoing.contains(id) || (found != members.end() && !found->second.is_learner);
}

members_by_id configuration::everyone() const {
  auto result = members;
  result.insert(outgoing.begin(), outgoing.end());
  return result;
}

blob encode(const configuration& what) {
  record::InitialMembership bytes;
  bytes.set_cluster_id(what.cluster.value);
  write(what.members, *bytes.mutable_members());
  write(what.outgoing, *bytes.mutable_outgoing());
  for (auto id : what.removed)
    bytes.add_removed(id.value);
  bytes.set_witness_epoch_term(what.witness_epoch.term.value);
  bytes.set_witness_epoch_index(what.witness_epoch.index.value);
  bytes.set_pinned_leader(what.pinned_leader.value);
  bytes.set_pinned_term(what.pinned_term.value);
  return blob{bytes.SerializeAsString()};
}

std::optional<configuration> decode_configuration(const blob& payload) {
  record::InitialMembership bytes;
  configuration result;
  if (!parse(payload, bytes) || !read(bytes.members(), result.members)
      || !read(bytes.outgoing(), result.outgoing))
    return std::nullopt;
  result.cluster = {bytes.cluster_id()};
  for (auto id : bytes.removed())
    result.removed.insert({id});
  result.witness_epoch = {{bytes.witness_epoch_term()}, {bytes.witness_epoch_index()}};
  result.pinned_leader = {bytes.pinned_leader()};
  result.pinned_term = {bytes.pinned_term()};
  if (result.voters().empty())
    return std::nullopt;
  return result;
}

blob encode(const configuration_change& what) {
  record::ConfigurationChange bytes;
  for (const auto& step : what.steps) {
    auto& each = *bytes.add_steps();
    each.set_kind(static_cast<record::ConfigurationStep::Kind>(step.kind));
    each.set_id(step.id.value);
    each.mutable_peer_urls()->Add(step.peer_urls.begin(), step.peer_urls.end());
    each.set_name(step.name);
    each.set_priority(step.priority);
  }
  for (auto id : what.started)
    bytes.add_started(id.value);
  return blob{bytes.SerializeAsString()};
}

std::optional<configuration_change> decode_configuration_change(const blob& payload) {
  record::ConfigurationChange bytes;
  if (!parse(payload, bytes) || bytes.steps().empty())
    return std::nullopt;
  configuration_change result;
  for (const auto& step : bytes.steps()) {
    const bool known = step.kind() != record::ConfigurationStep::NONE
                       && record::ConfigurationStep::Kind_IsValid(step.kind());
    if (!known || step.id() == 0)
      return std::nullopt;
    result.steps.push_back({.kind = static_cast<configuration_step::what>(step.kind()),
                            .id = {step.id()},
                            .peer_urls = {step.peer_urls().begin(), step.peer_urls().end()},
                            .name = step.name(),
                            .priority = step.priority()});
  }
  for (auto id : bytes.started())
    result.started.push_back({id});
  return result;
}

} // namespace troupe
