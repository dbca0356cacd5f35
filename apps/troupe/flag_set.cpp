#include "apps/troupe/flag_set.hpp"

#include "actors/runtime/text/nearest.hpp"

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

std::string_view nearest_flag(std::string_view name, const flag_set& known) {
  std::vector<std::string_view> names;
  for (const auto& section : known.sections)
    if (section.group != flag_group::old)
      for (const auto& one : section.flags)
        names.push_back(one.name);
  return nearest(name, names);
}

} // namespace troupe::options
