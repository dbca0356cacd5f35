// The HTTP responses of the v2 API.

#pragma once

#include "messages/http.hpp"
#include "messages/v2.hpp"

#include <cstdint>
#include <string>
#include <string_view>

namespace troupe::v2_http {

/// The error codes of /v2/keys. They include every `v2::Result::Error`.
enum class error_code : std::uint16_t {
  key_not_found = 100,
  compare_failed = 101,
  not_a_file = 102,
  not_a_directory = 104,
  key_exists = 105,
  root_is_read_only = 107,
  directory_not_empty = 108,
  unauthorized = 110,
  prev_value_required = 201,
  ttl_not_a_number = 202,
  index_not_a_number = 203,
  invalid_field = 209,
  invalid_form = 210,
  refresh_with_value = 211,
  refresh_without_ttl = 212,
  raft_internal = 300,
  watcher_cleared = 400,
  history_cleared = 401,
};

struct key_error {
  error_code code = error_code::raft_internal;
  std::string cause;
  /// The store's index; 0 if the request did not reach the store.
  std::uint64_t index = 0;
};

inline constexpr std::string_view json_type = "application/json";

// The caller sets `http_response::call` of each of these.

http_response json_response(unsigned status, std::string body);

/// Returns an error of /v2/members, /v2/stats or /v2/auth: {"message":...}.
http_response message_response(unsigned status, std::string_view message);

/// Returns an error in plain text, as Go's http.Error writes it.
http_response text_error(unsigned status, std::string_view text);

http_response error_response(const key_error& error);

/// Returns the response to a request of /v2/keys. Its body is empty for a wait without an event.
/// @param omits_nodes the request had `noValueOnSuccess`.
http_response keys_response(const v2::Result& result, bool omits_nodes, std::int64_t unix_ns);

/// Returns an event as one line of JSON, with the TTLs that remain at `unix_ns`.
std::string event_line(const v2::Event& event, std::int64_t unix_ns);

} // namespace troupe::v2_http
