#pragma once

#include <array>
#include <string>
#include <string_view>
#include <troupe/lab/report.hpp>
#include <utility>
#include <vector>

namespace troupe::lab::detail {

inline constexpr std::array<std::pair<std::string_view, unsigned search_bounds::*>, 7> bound_fields{
  {
    {"timers", &search_bounds::timers},
    {"crashes", &search_bounds::crashes},
    {"losses", &search_bounds::losses},
    {"duplicates", &search_bounds::duplicates},
    {"reorderings", &search_bounds::reorderings},
    {"depth", &search_bounds::depth},
    {"states", &search_bounds::states},
  }};

/// Returns "timers=2,crashes=any" and so on.
std::string print_bounds(const search_bounds& bounds, std::string_view separator = ",");

/// Replaces the defaults by items such as "timers=2". @throws std::invalid_argument
search_bounds parse_bounds(const std::vector<std::string>& items);

} // namespace troupe::lab::detail
