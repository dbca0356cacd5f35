#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <limits>

namespace troupe::mvcc {

/// Counts what a read scans, and lets a scheduler suspend the read between two keys. Not
/// thread-safe.
struct scan_meter {
  /// Finding a key costs about as much as copying this many bytes.
  static constexpr std::uint64_t work_per_key = 1024;

  /// Counts one key or version.
  void count(std::size_t size) {
    ++keys;
    bytes += size;
  }

  /// Whether a scan should leave the engine's visit and call `pause_if_due`.
  bool is_pause_due() const {
    return work() >= pause_at;
  }

  /// Other reads may run before it returns, and it throws to abandon the read. So the caller must
  /// hold no lock, and must not be in a destructor or a catch block. It should not be in a visit of
  /// the engine either: an open iterator keeps flushed memtables in memory.
  void pause_if_due() const {
    if (is_pause_due())
      pause();
  }

  void add(std::size_t size) {
    count(size);
    pause_if_due();
  }

  std::uint64_t work() const {
    return (keys * work_per_key) + bytes;
  }

  std::uint64_t keys = 0;
  std::uint64_t bytes = 0;
  std::uint64_t pause_at = std::numeric_limits<std::uint64_t>::max();
  std::function<void()> pause;
};

} // namespace troupe::mvcc
