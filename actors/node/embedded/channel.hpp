#pragma once

#include "actors/client/transport/channel.hpp"
#include "actors/node/embedded/port.hpp"

#include <memory>

namespace troupe::embedded {

/// Returns a channel to the member behind `to`. If `trusted` is set, the node does not check calls
/// that have no token. `call_headers::metadata` is not used. Callable from any thread.
std::unique_ptr<clients::channel> make_channel(std::shared_ptr<clients::event_loop> loop,
                                               std::shared_ptr<const port> to, bool trusted);

} // namespace troupe::embedded
