#pragma once

#include "messages/features.hpp"
#include "messages/ids.hpp"
#include "messages/membership.hpp"
#include "messages/peer.hpp"
#include "messages/peer_messages.hpp"

#include <cstdint>
#include <map>
#include <set>

namespace troupe::peer {

/// Who this member is, for as long as its process runs.
struct own_identity {
  cluster_id cluster;
  member_id member;
  boot_count boot;
  /// Drawn at the start, from the node's seed.
  std::uint64_t incarnation = 0;
  /// As stored in the data directory at the start.
  feature_status features;
};

/// Judges those who say hello, in either direction. A hello that is refused changes nothing.
class hello_rules {
public:
  /// @param runs the newest that is known of each member.
  hello_rules(own_identity own, std::map<member_id, member_run> runs);

  /// What this member says to that one.
  hello_v1 hello_to(member_id receiver) const;

  /// Who belongs to the configuration in force. Others may take part too, for this member may not
  /// have heard of them yet, but nothing is remembered of them.
  void configured(std::set<member_id> ids);

  /// Ids that must not come back. None of them comes off the list again.
  void removed(const std::set<member_id>& ids);

  /// What this member announces before its hello.
  features_v1 features() const;

  /// Takes over the cluster's feature level, which never falls, and its bootstrap id.
  void update(const feature_status& status);

  /// Checks an announcement alone. A peer without a bootstrap id is accepted.
  hello_refusal refusal_of(const features_v1& theirs) const;

  /// @param expected the member that must be at the other end; 0: any. If the result is `none` and
  /// the member is configured, its boot count and incarnation are remembered.
  hello_refusal judge(const hello_v1& said, member_id expected, const features_v1& theirs);

  bool is_configured(member_id id) const {
    return configured_.contains(id);
  }

  /// Returns the highest known boot count of a member; 0 if there is none.
  boot_count boot_of(member_id id) const {
    const auto found = seen_.find(id);
    return found == seen_.end() ? boot_count{} : found->second.boot;
  }

private:
  hello_refusal refusal_of(const hello_v1& said, member_id expected,
                           const features_v1& theirs) const;

  own_identity own_;
  std::map<member_id, member_run> seen_;
  std::set<member_id> configured_;
  std::set<member_id> removed_;
};

/// The reason for the log of the member that refuses. It avoids the texts that the refused member
/// logs, on which start scripts such as Bitnami's delete the data directory.
std::string describe_refused_peer(hello_refusal reason);

} // namespace troupe::peer
