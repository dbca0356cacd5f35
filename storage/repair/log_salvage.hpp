#pragma once

#include "messages/raft.hpp"

#include <map>
#include <string>
#include <vector>

namespace troupe::storage {

/// The entries that are readable in one or more damaged Raft logs.
struct salvaged_log {
  /// Returns the last entry up to which a state that holds `applied` can replay the log.
  log_index reach_from(log_index applied) const {
    while (entries.contains(applied + 1))
      applied = applied + 1;
    return applied;
  }

  /// May have holes.
  std::map<log_index, entry> entries;
  /// The highest entry that any readable record names.
  entry_id last;
  /// Entries up to here are known to be committed.
  log_index commit;
  cluster_id cluster;
  /// The newest segment has an unreadable part, which may hold entries after `last`.
  bool may_lack_end = false;
};

/// Reads every intact record in a directory of the Raft log, and changes nothing.
/// @param applied the entries up to here are returned without their payloads, to save memory.
/// @throws storage_error if the directory cannot be listed.
salvaged_log read_salvageable(const std::string& directory, log_index applied);

/// Returns the most up-to-date log, with its holes filled from the others where Raft's log matching
/// or a commit index proves that their entries belong there.
salvaged_log join_logs(std::vector<salvaged_log> logs);

} // namespace troupe::storage
