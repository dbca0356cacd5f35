#include "actors/peer/hello_rules.hpp"

#include "messages/feature_level.hpp"

#include <algorithm>
#include <utility>

namespace troupe::peer {

hello_rules::hello_rules(own_identity own, std::map<member_id, member_run> runs)
    : own_(own), seen_(std::move(runs)) {}

hello_v1 hello_rules::hello_to(member_id receiver) const {
  return {.protocol = peer_protocol,
          .cluster = own_.cluster,
          .member = own_.member,
          .boot = own_.boot,
          .incarnation = own_.incarnation,
          .receiver = receiver};
}

void hello_rules::configured(std::set<member_id> ids) {
  configured_ = std::move(ids);
}

void hello_rules::removed(const std::set<member_id>& ids) {
  removed_.insert(ids.begin(), ids.end());
}

features_v1 hello_rules::features() const {
  return {supported_feature_level, own_.features.bootstrap};
}

void hello_rules::update(const feature_status& status) {
  own_.features.level = std::max(own_.features.level, status.level);
  if (status.bootstrap)
    own_.features.bootstrap = status.bootstrap;
}

hello_refusal hello_rules::refusal_of(const features_v1& theirs) const {
  const auto ours = own_.features.bootstrap;
  if (ours && theirs.bootstrap && ours != theirs.bootstrap)
    return hello_refusal::other_bootstrap;
  return theirs.supported_level < std::max(own_.features.level, minimum_feature_level)
           ? hello_refusal::older_release
           : hello_refusal::none;
}

hello_refusal hello_rules::refusal_of(const hello_v1& said, member_id expected,
                                      const features_v1& theirs) const {
  if (said.protocol != peer_protocol)
    return hello_refusal::other_protocol;
  if (said.cluster != own_.cluster)
    return hello_refusal::other_cluster;
  if (said.receiver != own_.member || own_.member == member_id{})
    return hello_refusal::other_receiver;
  if (said.member == own_.member || said.member == member_id{})
    return hello_refusal::bad_id;
  if (expected != member_id{} && said.member != expected)
    return hello_refusal::other_receiver;
  const auto mismatch = refusal_of(theirs);
  // The refusals below stop the peer for good. They say nothing about another bootstrap's member.
  if (mismatch == hello_refusal::other_bootstrap)
    return mismatch;
  if (removed_.contains(said.member))
    return hello_refusal::removed;
  if (mismatch != hello_refusal::none)
    return mismatch;
  auto before = seen_.find(said.member);
  if (before == seen_.end() || said.boot > before->second.boot)
    return hello_refusal::none;
  if (said.boot < before->second.boot)
    return hello_refusal::older_boot;
  auto process = before->second.incarnation;
  return process != 0 && process != said.incarnation ? hello_refusal::second_process
                                                     : hello_refusal::none;
}

hello_refusal hello_rules::judge(const hello_v1& said, member_id expected,
                                 const features_v1& theirs) {
  auto result = refusal_of(said, expected, theirs);
  if (result == hello_refusal::none && is_configured(said.member))
    seen_[said.member] = {said.boot, said.incarnation};
  return result;
}

std::string describe_refused_peer(hello_refusal reason) {
  if (reason == hello_refusal::removed)
    return "the peer was permanently removed from the cluster";
  static_assert(minimum_feature_level == 9, "name the release of the floor below");
  if (reason == hello_refusal::older_release)
    return "the peer's release is too old; upgrade the peer. If it is older than 0.6, first run "
           "0.6 on all members, this one included";
  return to_string(reason)
         + (reason == hello_refusal::other_cluster ? ": the peer belongs to another cluster" : "");
}

} // namespace troupe::peer
