#pragma once

#include "actors/grpc/grpc_wire.hpp"
#include "actors/grpc/status_table.hpp"
#include "messages/rpc.hpp"

#include <string>

namespace troupe {

/// Returns the gRPC code and text with which `answer` ends a call of `method`.
inline grpc_refusal status_of(const rpc_answer& answer, rpc_method method) {
  if (answer.grpc_status > static_cast<std::uint8_t>(grpc_code::unauthenticated))
    return {grpc_code::unknown, answer.detail};
  if (answer.grpc_status != 0)
    return {static_cast<grpc_code>(answer.grpc_status), answer.detail};
  const auto row = status_of(answer.error, method);
  return {row.code, answer.detail.empty() ? std::string{row.text} : answer.detail};
}

} // namespace troupe
