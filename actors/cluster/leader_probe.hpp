#pragma once

#include "actors/client/transport/event_loop.hpp"
#include "actors/node/embedded/port.hpp"
#include "messages/ids.hpp"

#include <memory>
#include <set>

namespace troupe::clusters {

/// Returns whether the member behind `port` is the leader and has a quorum without the members in
/// `unreachable`. Blocks for at most a few seconds; not to be called on `loop`.
bool is_confirmed_leader(const std::shared_ptr<clients::event_loop>& loop,
                         const std::shared_ptr<const embedded::port>& port,
                         const std::set<member_id>& unreachable);

} // namespace troupe::clusters
