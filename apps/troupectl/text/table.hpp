#pragma once

#include <algorithm>
#include <cstddef>
#include <fmt/format.h>
#include <ostream>
#include <string>
#include <vector>

namespace troupe::ctl {

using table_row = std::vector<std::string>;

/// Prints left-aligned columns. @pre there is a row, and all have the same size.
inline void print_aligned(std::ostream& out, const std::vector<table_row>& rows) {
  std::vector<std::size_t> widths(rows.front().size());
  for (const auto& row : rows)
    for (std::size_t i = 0; i < row.size(); ++i)
      widths[i] = std::max(widths[i], row[i].size());
  for (const auto& row : rows) {
    for (std::size_t i = 0; i + 1 < row.size(); ++i)
      out << fmt::format("{:{}}  ", row[i], widths[i]);
    out << row.back() << '\n';
  }
}

} // namespace troupe::ctl
