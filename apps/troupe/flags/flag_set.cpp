#include "apps/troupe/flags/flag_set.hpp"

#include "actors/runtime/text/nearest.hpp"

#include <algorithm>
#include <utility>

namespace troupe::options {

flag_set::flag_set(std::span<const flag_section> sections,
                   std::vector<std::string_view> variable_prefixes, bool appends_lists)
    : sections{sections}, variable_prefixes{std::move(variable_prefixes)},
      appends_lists{appends_lists} {
  for (const auto& section : sections)
    for (const auto& one : section.flags)
      all.push_back(&one);
}

const server_flag* flag_set::find(std::string_view name) const {
  const auto found = std::ranges::find(all, name, &cli::flag::name);
  return found == all.end() ? nullptr : *found;
}

const server_flag* find_flag(std::string_view name) {
  return server_flags().find(name);
}

const flag_set& server_flags() {
  static const flag_set flags{flag_sections(), {"ETCD_", "TROUPE_"}};
  return flags;
}

std::string_view nearest_flag(std::string_view name, const flag_set& known) {
  std::vector<std::string_view> names;
  for (const auto& section : known.sections)
    if (!section.is_deprecated)
      for (const auto& one : section.flags)
        names.push_back(one.name);
  return nearest(name, names);
}

} // namespace troupe::options
