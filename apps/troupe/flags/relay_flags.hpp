#pragma once

#include "apps/troupe/flags/flag_set.hpp"

namespace troupe::options {

/// The flags of `troupe relay`. One that the server has too has the server's meaning.
const flag_set& relay_flags();

/// The flags of `troupe grpc-proxy start`: those of etcd 3.6, and some of the relay's.
const flag_set& grpc_proxy_flags();

/// The flags of `troupe gateway start`.
const flag_set& gateway_flags();

} // namespace troupe::options
