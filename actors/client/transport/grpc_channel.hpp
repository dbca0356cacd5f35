#pragma once

#include "actors/client/dial/address.hpp"
#include "actors/client/transport/channel.hpp"
#include "actors/client/transport/grpc_options.hpp"

#include <memory>
#include <span>

namespace troupe::clients {

/// Returns one gRPC channel per address. None connects before its first use. The operations of such
/// a channel may outlive it. Callable from any thread.
/// @throws std::invalid_argument if an address uses TLS and `options` has no credentials
channel_list make_grpc_channels(const std::shared_ptr<io_loop>& loop,
                                std::span<const dial::address> addresses,
                                const grpc_options& options);

} // namespace troupe::clients
