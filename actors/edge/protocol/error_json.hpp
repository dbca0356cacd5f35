// The JSON gateway's forms of an error. The edge uses them too, when it ends a call itself.

#pragma once

#include "actors/grpc/grpc_wire.hpp"
#include "messages/http.hpp"

#include <string>
#include <string_view>

namespace troupe {

/// Returns `{"code":3,"message":"..."}`. Invalid UTF-8 in `text` is replaced.
std::string status_json(grpc_code code, std::string_view text);

/// Returns the response to a call that fails before its first message.
http_response error_response(call_id call, const grpc_refusal& why);

/// Returns the last line of a stream that fails: `{"error":{"code":14,"message":"..."}}`.
std::string error_line(const grpc_refusal& why);

} // namespace troupe
