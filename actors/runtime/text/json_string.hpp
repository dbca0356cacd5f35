// JSON strings, written byte for byte as Go's encoding/json writes them for etcd and etcdctl.

#pragma once

#include <string>
#include <string_view>

namespace troupe {

/// Appends `text` as a JSON string. '<', '>' and '&' are escaped, and each byte that is not valid
/// UTF-8 becomes U+FFFD.
void append_json_string(std::string& to, std::string_view text);

inline std::string json_string(std::string_view text) {
  std::string result;
  append_json_string(result, text);
  return result;
}

} // namespace troupe
