#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace troupe {

/// What became of compressed bytes.
struct gunzipped {
  enum what : std::uint8_t { whole, too_large, damaged };

  what is = whole;
  /// Empty unless it is whole.
  std::string bytes;
};

/// Unpacks one gzip member (RFC 1952); stops when there are more than `max_bytes`.
gunzipped gunzip(std::string_view packed, std::size_t max_bytes);

} // namespace troupe
