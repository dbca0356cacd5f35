#include "apps/troupe/flag_set.hpp"

#include <algorithm>

namespace troupe::options {

const flag* flag_set::find(std::string_view name) const {
  for (const auto& section : sections)
    if (const auto found = std::ranges::find(section.flags, name, &flag::name);
        found != section.flags.end())
      return &*found;
  return nullptr;
}

const flag_set& server_flags() {
  static const flag_set flags{flag_sections(), {"ETCD_", "TROUPE_"}};
  return flags;
}

} // namespace troupe::options
