// JSON values, written byte for byte as Go's encoding/json writes them for etcd.

#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace troupe::v2_http {

/// Appends `text` as a JSON string. '<', '>' and '&' are escaped, and each byte that is not valid
/// UTF-8 becomes U+FFFD.
void append_json_string(std::string& to, std::string_view text);

inline std::string json_string(std::string_view text) {
  std::string result;
  append_json_string(result, text);
  return result;
}

bool is_utf8(std::string_view text);

/// Returns a time in RFC 3339 form, in UTC and without trailing zeros in the fraction.
std::string rfc3339(std::int64_t unix_ns);

} // namespace troupe::v2_http
