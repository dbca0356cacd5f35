#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace troupe {

/// Returns "1 key" or "2 keys".
inline std::string count_text(std::uint64_t count, std::string_view noun) {
  return std::to_string(count) + " " + std::string{noun} + (count == 1 ? "" : "s");
}

} // namespace troupe
