#pragma once

#include "storage/mvcc/key_range.hpp"

#include <string>

namespace troupe::ctl {

using mvcc::prefix_end;

/// Returns a range as etcdctl prints it: "[a, b)" or "[a, <open ended>".
inline std::string range_text(const std::string& key, const std::string& range_end) {
  return "[" + key + ", " + (range_end == std::string(1, '\0') ? "<open ended>" : range_end + ")");
}

} // namespace troupe::ctl
