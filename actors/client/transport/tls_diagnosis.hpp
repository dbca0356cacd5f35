#pragma once

#include "actors/client/dial/address.hpp"
#include "actors/client/dial/tls_credentials.hpp"

namespace troupe::clients {

/// Returns why TLS keeps a channel to `to` from connecting, or an empty string if TLS is not the
/// cause. gRPC does not report the cause, so this opens a connection of its own. It sends no
/// request, and blocks for at most two seconds after the name is resolved. `credentials` may be
/// null if `to` does not use TLS.
std::string diagnose_tls(const dial::address& to, const dial::tls_credentials* credentials,
                         const std::string& flag_prefix);

} // namespace troupe::clients
