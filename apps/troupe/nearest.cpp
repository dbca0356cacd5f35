#include "apps/troupe/nearest.hpp"

namespace troupe::options {

std::string_view nearest_flag(std::string_view name, const flag_set& known) {
  std::vector<std::string_view> names;
  for (const auto& section : known.sections)
    if (section.group != flag_group::old)
      for (const auto& one : section.flags)
        names.push_back(one.name);
  return nearest(name, names);
}

} // namespace troupe::options
