#pragma once

#include "storage/fs/file_system.hpp"
#include "storage/raft_log/raft_log.hpp"

#include <string>

namespace troupe {

/// A member's Raft log after a start.
struct member_log {
  /// Its hard state includes what `lost` requires, and must be appended before it is used.
  storage::recovered_log found;
  /// What this start, or an earlier one, could not read at the log's end.
  storage::lost_tail lost;
};

/// Returns the content of the file `lost-tail`, which is empty if that is missing.
/// @throws storage_error
storage::lost_tail read_lost_tail(storage::file_system& files, const std::string& data_dir);

/// Opens the Raft log of a data directory. A member with peers continues without an unreadable
/// tail, which it records in the file `lost-tail`; a lone member only if that may be a torn write.
/// @param options `held` is what the state has applied.
/// @param check_state called before any file changes, with the entries that the log has or has
/// lost; throws to refuse the start.
/// @throws storage_error
member_log recover_log(storage::file_system& files, const std::string& data_dir,
                       storage::raft_log_options options,
                       const decltype(storage::raft_log_options::accept)& check_state = nullptr);

} // namespace troupe
