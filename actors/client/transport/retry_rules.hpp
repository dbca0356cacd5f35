#pragma once

#include "actors/client/transport/call_status.hpp"
#include "messages/rpc_method.hpp"

#include <string_view>

/// What a client can tell about a unary call from its serialized request and its status.
namespace troupe::clients {

/// Returns whether the request changes nothing, whatever its outcome.
bool is_read_only(rpc_method method, std::string_view request);

/// Returns whether a member without a leader would keep the request waiting.
bool needs_leader(rpc_method method, std::string_view request);

/// Returns whether both etcd and Troupe send `status` only for a request that had no effect.
bool is_refusal(rpc_method method, const call_status& status);

} // namespace troupe::clients
