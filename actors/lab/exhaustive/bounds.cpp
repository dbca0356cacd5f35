#include "actors/lab/exhaustive/bounds.hpp"

#include "actors/cli/value_text.hpp"
#include "actors/sim/core/script_text.hpp"

#include <algorithm>
#include <fmt/format.h>
#include <stdexcept>

namespace troupe::lab::detail {

std::string print_bounds(const search_bounds& bounds, std::string_view separator) {
  std::string result;
  for (const auto& [name, field] : bound_fields)
    result +=
      fmt::format("{}{}={}", result.empty() ? "" : separator, name,
                  bounds.*field == search_bounds::any ? "any" : std::to_string(bounds.*field));
  return result;
}

search_bounds parse_bounds(const std::vector<std::string>& items) {
  search_bounds result;
  for (const auto& item : items) {
    const auto parts = sim::split_at(item, "=");
    const auto* bound =
      std::ranges::find_if(bound_fields, [&](const auto& each) { return each.first == parts[0]; });
    const auto value =
      parts.back() == "any" ? search_bounds::any : cli::parse_number<unsigned>(parts.back());
    if (parts.size() != 2 || bound == bound_fields.end() || !value)
      throw std::invalid_argument{"invalid bound '" + item + "'; write any of " + print_bounds({})};
    result.*bound->second = *value;
  }
  return result;
}

} // namespace troupe::lab::detail
