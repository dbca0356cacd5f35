#pragma once

#include "messages/raft.hpp"
#include "storage/fs/file_system.hpp"
#include "storage/raft_log/raft_log.hpp"
#include "storage/raft_log/raft_log_index.hpp"
#include "storage/raft_log/raft_log_segment.hpp"

#include <cstdint>
#include <deque>
#include <string>
#include <vector>

namespace troupe::storage {

/// What a directory holds of a log, read and checked. Without segments it holds no log yet.
struct recovery_result {
  /// Oldest first, consecutive numbers; the last one is written on.
  std::deque<log_segment> segments;
  /// Files that may be used again, in the order of their numbers.
  std::vector<std::string> spare_paths;
  /// See `recovered_log::damage`. Files before the first segment are removed.
  std::string damage;
  raft_log_index index{entry_id{}};
  hard_state state;
  /// If they were asked for.
  std::vector<entry> entries;
  std::uint64_t salt = 0;
  /// The last batch that counts.
  batch_number newest;
  /// The highest number in use, `newest` or that of a torn batch behind it.
  batch_number highest;
  /// Bytes of all segments up to the end of the last batch.
  std::uint64_t position = 0;
  /// Whether `newest` has no records, so that nothing is left to certify.
  bool closed = true;
  lost_tail lost;
};

/// Reads the log in `directory`. What counts is on disk when it returns: all up to the first bad
/// batch. Damage in entries that the state machine holds is skipped. Other damage is refused,
/// except in the last segment: see `raft_log_options::accept`.
/// @throws storage_error `data_damaged`, `data_newer`, `data_foreign` (another member's log, or no
/// log at all), or what the file system throws. Changes nothing in the first three cases.
recovery_result recover_raft_log(file_system& files, const std::string& directory,
                                 const raft_log_options& options);

} // namespace troupe::storage
