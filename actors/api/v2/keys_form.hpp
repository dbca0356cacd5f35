#pragma once

#include "actors/api/v2/responses.hpp"
#include "messages/http.hpp"
#include "messages/v2.hpp"

#include <cstdint>
#include <string>
#include <string_view>
#include <variant>

namespace troupe::v2_http {

/// A valid request of /v2/keys.
struct keys_form {
  v2::Request request;
  /// `stream`: a wait goes on after its first event.
  bool stream = false;
  /// `noValueOnSuccess`.
  bool omits_nodes = false;
};

/// Parses the query and the form body of a HEAD, GET, PUT, POST or DELETE of /v2/keys. Of several
/// errors, it returns the one that etcd reports. Pure.
/// @param key "/", or a clean absolute path without a trailing slash.
/// @param unix_ns the present time, from which a TTL counts.
std::variant<keys_form, key_error> parse_keys_form(const http_request& request,
                                                   std::string_view key, std::int64_t unix_ns);

/// Returns the request's Content-Type in lower case and without parameters.
std::string media_type_of(const http_request& request);

} // namespace troupe::v2_http
