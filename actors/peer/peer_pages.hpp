#pragma once

#include "messages/ids.hpp"
#include "messages/membership.hpp"

#include <map>
#include <mutex>
#include <string>
#include <string_view>

namespace troupe::peer {

/// The HTTP pages that etcd serves to operators on the peer port: /members and /version. They need
/// no quorum. Thread-safe: the manager updates the members, and the acceptor's thread reads them.
class peer_pages {
public:
  /// Every response has this header, which tells it from one of etcd.
  static constexpr std::string_view marker_header = "X-Troupe-Peer";

  /// `introduced` is the member list of a joining member, including itself; otherwise empty.
  peer_pages(cluster_id cluster, member_id own, std::map<member_id, configured_member> introduced);

  void on(const configuration_changed& changed);
  void on(const members_applied& news);

  /// Returns the whole HTTP response to a request line and its header fields. The response
  /// announces that the connection closes.
  std::string respond(std::string_view head) const;

private:
  /// Empty if no members are known.
  std::string members_json() const;

  const cluster_id cluster_;
  const member_id own_;
  mutable std::mutex mutex_;
  members_applied applied_;
  /// Listed until the applied configuration contains this member.
  std::map<member_id, configured_member> provisional_;
};

} // namespace troupe::peer
