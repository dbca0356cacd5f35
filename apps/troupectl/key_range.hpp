#pragma once

#include <string>

namespace troupe::ctl {

/// Returns the range end that covers all keys with `prefix`. The byte 0 means no upper bound.
inline std::string prefix_end(std::string prefix) {
  while (!prefix.empty() && prefix.back() == '\xff')
    prefix.pop_back();
  if (prefix.empty())
    return std::string(1, '\0');
  ++prefix.back();
  return prefix;
}

/// Returns a range as etcdctl prints it: "[a, b)" or "[a, <open ended>".
inline std::string range_text(const std::string& key, const std::string& range_end) {
  return "[" + key + ", " + (range_end == std::string(1, '\0') ? "<open ended>" : range_end + ")");
}

} // namespace troupe::ctl
