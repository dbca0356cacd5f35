#include "actors/edge/http2/frame_filter.hpp"

#include <algorithm>
#include <nghttp2/nghttp2.h>
#include <utility>

namespace troupe {

namespace {

constexpr std::size_t header_bytes = 9;
constexpr std::size_t type_offset = 3;
constexpr char unknown_type = '\xef';

std::uint32_t number_in(std::string_view bytes) {
  return std::ranges::fold_left(bytes, 0U,
                                [](unsigned high, unsigned char low) { return high << 8U | low; });
}

} // namespace

frame_filter::output frame_filter::apply(std::string_view bytes, std::string& copy) {
  if (!incomplete_header_.empty())
    bytes = copy = std::exchange(incomplete_header_, {}).append(bytes);
  const auto replace = [&](std::size_t at, char value) {
    if (copy.empty())
      copy = bytes;
    copy[at] = value;
  };
  std::size_t dropped_resets = 0;
  std::size_t at = 0;
  while (at < bytes.size()) {
    if (clear_bytes_ > 0) {
      replace(at++, 0);
      --clear_bytes_;
    } else if (skip_bytes_ > 0) {
      const auto skipped = std::min<std::size_t>(skip_bytes_, bytes.size() - at);
      at += skipped;
      skip_bytes_ -= static_cast<std::uint32_t>(skipped);
    } else if (bytes.size() - at < header_bytes) {
      incomplete_header_ = bytes.substr(at);
      break;
    } else {
      const auto length = number_in(bytes.substr(at, type_offset));
      const auto type = bytes[at + type_offset];
      const auto stream = number_in(bytes.substr(at + header_bytes - 4, 4)) & INT32_MAX;
      if (type == NGHTTP2_HEADERS)
        last_opened_stream_ = std::max(last_opened_stream_, stream);
      if (type == NGHTTP2_RST_STREAM && length == 4 && stream % 2 == 1
          && stream > last_opened_stream_) {
        replace(at + type_offset, unknown_type);
        ++dropped_resets;
      }
      clear_bytes_ = type == NGHTTP2_GOAWAY ? std::min(length, 4U) : 0;
      skip_bytes_ = length - clear_bytes_;
      at += header_bytes;
    }
  }
  return {(copy.empty() ? bytes : std::string_view{copy}).substr(0, at), dropped_resets};
}

} // namespace troupe
