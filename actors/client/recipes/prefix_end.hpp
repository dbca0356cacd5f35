#pragma once

#include <string>

namespace troupe::clients {

/// Returns the range end that covers all keys with `prefix`. The byte 0 means no upper bound.
inline std::string prefix_end(std::string prefix) {
  while (!prefix.empty() && prefix.back() == '\xff')
    prefix.pop_back();
  if (prefix.empty())
    return std::string(1, '\0');
  ++prefix.back();
  return prefix;
}

} // namespace troupe::clients
