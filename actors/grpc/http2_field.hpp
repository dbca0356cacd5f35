#pragma once

#include <cstdint>
#include <nghttp2/nghttp2.h>
#include <string_view>

namespace troupe {

/// A header field that nghttp2 copies when it is submitted, with the name in lower case.
inline nghttp2_nv copied_field(std::string_view name, std::string_view value) {
  auto bytes = [](std::string_view x) {
    return const_cast<std::uint8_t*>(reinterpret_cast<const std::uint8_t*>(x.data()));
  };
  return {bytes(name), bytes(value), name.size(), value.size(), NGHTTP2_NV_FLAG_NONE};
}

/// A header field whose name and value live as long as the program.
inline nghttp2_nv fixed_field(std::string_view name, std::string_view value) {
  auto result = copied_field(name, value);
  result.flags = NGHTTP2_NV_FLAG_NO_COPY_NAME | NGHTTP2_NV_FLAG_NO_COPY_VALUE;
  return result;
}

} // namespace troupe
