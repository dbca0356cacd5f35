// The parts of an HTTP request and response that are the same in HTTP/1.1 and HTTP/2.

#pragma once

#include "messages/http.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe {

/// Splits a target such as "/health?serializable=true" into the request's path and query.
void set_target(http_request& request, std::string_view target);

/// Returns the value of the first field with this lower-case name; empty if there is none.
std::string_view header_value(const http_request& request, std::string_view name);

/// Whether a path is one of the JSON gateway's, whose streams report an error in their last line.
bool is_json_call(std::string_view path);

/// Whether a path is that of a gateway call that waits for a lock or an election.
bool waits_for_others(std::string_view path);

/// Returns the code with its reason phrase, such as "404 Not Found".
std::string status_text(unsigned status);

/// Returns an error response in plain text, without CORS headers.
http_response plain_refusal(call_id call, unsigned status, std::string text);

/// Returns the header fields of a response, except those that manage an HTTP/1.1 connection.
/// `allowed_origin` comes from `http_rules`. Without `unix_seconds` there is no Date field.
std::vector<http_header> response_fields(const http_response& response,
                                         std::string_view allowed_origin,
                                         std::optional<std::int64_t> unix_seconds);

} // namespace troupe
