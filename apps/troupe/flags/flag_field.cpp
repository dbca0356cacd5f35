#include "apps/troupe/flags/flag_field.hpp"

#include <ranges>
#include <utility>

namespace troupe::options::field_detail {

std::string size_text(std::uint64_t bytes) {
  for (const auto& [shift, unit] : {std::pair{30, "G"}, {20, "M"}})
    if (bytes > 0 && bytes % (std::uint64_t{1} << shift) == 0)
      return std::to_string(bytes >> shift) + unit;
  return std::to_string(bytes);
}

std::string duration_text(std::chrono::nanoseconds span) {
  for (const auto& unit : std::views::reverse(go_duration_detail::duration_units))
    if (span.count() != 0 && span.count() % unit.nanoseconds == 0)
      return std::to_string(span.count() / unit.nanoseconds) + std::string{unit.name};
  return "0s";
}

} // namespace troupe::options::field_detail
