#pragma once

#include <chrono>
#include <cstdint>

namespace troupe::log {

/// When a log file is rotated, and which of the rotated files (backups) are kept.
struct rotation_settings {
  /// The file is rotated before a line would make it larger than this.
  std::uint64_t max_bytes = std::uint64_t{100} << 20;
  /// Backups are deleted this long after the time in their name. 0: never.
  std::chrono::days max_age{0};
  /// Only so many of the newest backups are kept. 0: all.
  std::uint64_t max_backups = 0;
  /// The names of backups have the local time instead of UTC.
  bool local_time = false;
  /// Backups are compressed with gzip.
  bool compress = false;
};

} // namespace troupe::log
