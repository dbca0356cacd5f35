#include "actors/lab/exhaustive/bounds.hpp"

#include "actors/sim/core/script_fields.hpp"

#include <fmt/format.h>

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
  std::vector<sim::script_field> fields;
  fields.reserve(bound_fields.size());
  for (const auto& [name, field] : bound_fields)
    fields.push_back(
      sim::number_field(name, result.*field, {.word = "any", .word_value = search_bounds::any}));
  const std::vector<std::string_view> words{items.begin(), items.end()};
  sim::read_fields({.at = {}, .kind = "--bounds", .fields = words}, fields);
  return result;
}

} // namespace troupe::lab::detail
