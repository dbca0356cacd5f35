#pragma once

#include "messages/ids.hpp"

#include <map>
#include <memory>
#include <mutex>
#include <set>

namespace troupe::peer {

class wire;

/// Keeps a member from connecting to some of its peers. All traffic between two members uses a
/// connection that one of them has opened, so a filter on both partitions them. Links consult it
/// only when they connect. Thread-safe.
class link_filter {
public:
  /// Replaces the set of blocked peers, and closes the connections to them.
  void block(std::set<member_id> peers);

  bool is_blocked(member_id peer) const;

  /// Records a new connection to `peer`, and closes it if the peer is blocked.
  void track(member_id peer, const std::shared_ptr<wire>& connection);

private:
  mutable std::mutex mutex_;
  std::set<member_id> blocked_;
  std::multimap<member_id, std::weak_ptr<wire>> connections_;
};

} // namespace troupe::peer
