#include "actors/peer/link_filter.hpp"

#include "actors/peer/wire.hpp"

#include <utility>

namespace troupe::peer {

void link_filter::block(std::set<member_id> peers) {
  const std::scoped_lock lock{mutex_};
  blocked_ = std::move(peers);
  for (const auto& [peer, weak] : connections_)
    if (const auto connection = weak.lock(); connection && blocked_.contains(peer))
      connection->hang_up();
}

bool link_filter::is_blocked(member_id peer) const {
  const std::scoped_lock lock{mutex_};
  return blocked_.contains(peer);
}

void link_filter::track(member_id peer, const std::shared_ptr<wire>& connection) {
  const std::scoped_lock lock{mutex_};
  std::erase_if(connections_, [](const auto& each) { return each.second.expired(); });
  connections_.emplace(peer, connection);
  if (blocked_.contains(peer))
    connection->hang_up();
}

} // namespace troupe::peer
