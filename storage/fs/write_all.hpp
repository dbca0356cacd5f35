#pragma once

#include <cerrno>
#include <string_view>
#include <unistd.h>

namespace troupe {

/// Writes all of `bytes` to a blocking descriptor. Returns false with errno set if that fails.
inline bool write_all(int descriptor, std::string_view bytes) {
  while (!bytes.empty()) {
    const auto written = ::write(descriptor, bytes.data(), bytes.size());
    if (written == 0)
      errno = EIO;
    if (written > 0)
      bytes.remove_prefix(static_cast<std::size_t>(written));
    else if (errno != EINTR)
      return false;
  }
  return true;
}

} // namespace troupe
