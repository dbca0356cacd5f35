#pragma once

#include "storage/engine/engine.hpp"

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <string_view>
#include <utility>

namespace troupe::storage {

struct rocksdb_database;

/// The work that waits for RocksDB's flushes and compactions.
struct rocksdb_backlog {
  /// Writes are delayed from this number of L0 files in `data`, and RocksDB stops them at the
  /// second.
  static constexpr int l0_delay_files = 28;
  static constexpr int l0_stop_files = 100;
  /// Added for the other families, whose small files pile up during a long compaction of `data`.
  static constexpr int l0_extra_files = 24;

  /// Of `l0_family`, which has the most, without `l0_extra_files`.
  int l0_files = 0;
  std::string_view l0_family;
  int sealed_memtables = 0;

  static rocksdb_backlog of(const rocksdb_database& database);

  /// The least time that writing `bytes` may take; zero if writes are not delayed.
  std::chrono::microseconds time_for(std::uint64_t bytes) const;
};

/// Limits the write rate by the current backlog. RocksDB's own limit instead shrinks with every
/// flush of every family, down to 16 KiB/s, at which one batch outlasts the request timeout.
class rocksdb_write_throttle {
public:
  rocksdb_write_throttle(const rocksdb_database& database, std::function<void(write_stall)> report)
      : database_(database), report_(std::move(report)) {}

  /// Sleeps as long as the backlog requires, at most half a second. Writer thread only.
  void admit(std::uint64_t bytes);

  /// The sum of all sleeps. Thread-safe.
  std::chrono::microseconds slept() const {
    return slept_;
  }

private:
  const rocksdb_database& database_;
  std::function<void(write_stall)> report_;
  write_stall reported_;
  std::chrono::steady_clock::time_point sampled_at_;
  std::uint64_t unsampled_bytes_ = 0;
  bool is_behind_ = false;
  std::atomic<std::chrono::microseconds> slept_{std::chrono::microseconds{0}};
};

} // namespace troupe::storage
