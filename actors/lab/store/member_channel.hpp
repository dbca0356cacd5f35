#pragma once

#include "actors/client/transport/channel.hpp"
#include "actors/lab/store/client_connection.hpp"

#include <functional>
#include <memory>

namespace troupe::lab::detail {

/// Returns a new connection from one machine to a member.
using connection_factory = std::function<std::shared_ptr<client_connection>(sim::node_number)>;

/// Returns a channel that connects to `member` on demand, with gRPC's backoff after a failure. It
/// is closed once `factory` has expired.
std::unique_ptr<clients::channel>
make_member_channel(std::shared_ptr<clients::event_loop> loop, sim::node_number member,
                    std::weak_ptr<const connection_factory> factory);

} // namespace troupe::lab::detail
