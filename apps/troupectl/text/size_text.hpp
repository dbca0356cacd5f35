#pragma once

#include <array>
#include <cstdint>
#include <fmt/format.h>
#include <string>

namespace troupe::ctl {

/// Returns a size in powers of 1024 with three significant digits, as the console does: "76 B",
/// "3.82 MiB", "2 GiB". Output that etcdctl has too uses `go::human_bytes` instead.
inline std::string size_text(std::uint64_t bytes) {
  constexpr std::array units{"B", "KiB", "MiB", "GiB", "TiB"};
  auto value = static_cast<double>(bytes);
  std::size_t unit = 0;
  for (; value >= 1024 && unit + 1 < units.size(); ++unit)
    value /= 1024;
  return value < 100 ? fmt::format("{:.3g} {}", value, units[unit])
                     : fmt::format("{:.0f} {}", value, units[unit]);
}

} // namespace troupe::ctl
