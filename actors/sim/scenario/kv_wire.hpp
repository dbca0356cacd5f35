#pragma once

#include "actors/sim/checks/history.hpp"
#include "messages/errc.hpp"
#include "messages/rpc_method.hpp"

#include <optional>
#include <string>
#include <string_view>

namespace troupe::sim {

/// A call as a client puts it on the wire.
struct wire_call {
  rpc_method method = rpc_method::kv_range;
  std::string body;
};

/// A call of one request without conditions becomes that request, any other a transaction.
wire_call to_wire(const kv_call& call);

/// What the answer to `call` says; empty if the bytes are no answer to it.
std::optional<kv_result> from_wire(const kv_call& call, std::string_view body);

/// Whether a write that ends with `error` may have been executed.
inline bool is_unknown(errc error) {
  return error >= errc::timeout && error < errc::user_empty;
}

} // namespace troupe::sim
