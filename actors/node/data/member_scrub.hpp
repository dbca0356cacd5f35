#pragma once

#include "actors/runtime/counters/counters.hpp"
#include "storage/engine/rocksdb_engine.hpp"
#include "storage/fs/file_system.hpp"
#include "storage/repair/scrubber.hpp"

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

namespace troupe {

/// Scrubs the store and the Raft log of a running member. It keeps its progress in the file
/// `scrub`, logs what it finds, and sets the metrics. Not thread-safe.
class member_scrub {
public:
  /// The references outlive it. @param period 0 means a day.
  member_scrub(storage::file_system& files, std::string data_dir, storage::rocksdb_engine& engine,
               std::chrono::seconds period, metrics::maintenance_counters& counters);

  /// Does one second's work. Returns whether that has completed a pass.
  bool step(std::int64_t unix_seconds);

  /// Whether the scrub has found a damaged file of the store, or has finished a pass without
  /// finding the one in which a read met a bad checksum.
  bool is_store_damaged() const;

private:
  void take_read_failure(std::int64_t now);
  void publish();

  storage::file_system& files_;
  const std::string data_dir_;
  storage::rocksdb_engine& engine_;
  metrics::maintenance_counters& counters_;
  storage::scrubber scrubber_;
  /// When a checksum failed in a read, while the scrub has not found the file.
  std::optional<std::int64_t> unlocated_since_;
  std::int64_t logged_at_ = 0;
};

/// Returns the stored progress; an empty one if the file is missing or damaged.
storage::scrub_progress read_scrub(storage::file_system& files, const std::string& data_dir);

/// Removes it, because the store has other files now.
void forget_scrub(storage::file_system& files, const std::string& data_dir);

} // namespace troupe
