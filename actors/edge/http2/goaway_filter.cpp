#include "actors/edge/http2/goaway_filter.hpp"

#include <algorithm>
#include <nghttp2/nghttp2.h>

namespace troupe {

std::string_view goaway_filter::apply(std::string_view bytes, std::string& copy) {
  for (std::size_t at = 0; at < bytes.size();) {
    if (clear_bytes_ > 0) {
      if (copy.empty())
        copy = bytes;
      copy[at++] = 0;
      --clear_bytes_;
    } else if (skip_bytes_ > 0) {
      const auto skipped = std::min(skip_bytes_, bytes.size() - at);
      at += skipped;
      skip_bytes_ -= skipped;
    } else {
      header_[header_bytes_++] = static_cast<std::uint8_t>(bytes[at++]);
      if (header_bytes_ == header_.size())
        begin_payload();
    }
  }
  return copy.empty() ? bytes : std::string_view{copy};
}

void goaway_filter::begin_payload() {
  const auto length = std::size_t{header_[0]} << 16 | std::size_t{header_[1]} << 8 | header_[2];
  clear_bytes_ = header_[3] == NGHTTP2_GOAWAY ? std::min(length, sizeof(std::uint32_t)) : 0;
  skip_bytes_ = length - clear_bytes_;
  header_bytes_ = 0;
}

} // namespace troupe
