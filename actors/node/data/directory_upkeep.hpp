#pragma once

#include "messages/raft.hpp"
#include "storage/fs/file_system.hpp"
#include "storage/fs/pinned_paths.hpp"

#include <filesystem>
#include <string>

namespace troupe {

/// Protects the data directory of a running member from other programs:
/// - It records the applied index in the file `log-end`, so that a log that was cut short is
///   noticed. The file is not synced: an older content is still true.
/// - It keeps the modification times of the member's files recent, so that jobs that delete old
///   files skip them.
///
/// Not thread-safe.
class directory_upkeep {
public:
  directory_upkeep(storage::file_system& files, const std::string& data_dir);

  /// Call once a second. Does nothing once the directory was moved or replaced, and ignores errors.
  void step(log_index applied);

  /// Returns the volume of the data or of the log, whichever has less available; zeros on errors.
  std::filesystem::space_info fullest_volume() const;

private:
  void refresh_times() const;

  const std::filesystem::path root_;
  const std::filesystem::path log_;
  storage::pinned_paths identity_;
  log_index recorded_;
};

/// Returns an entry that the log in a data directory has reached; 0 if none is recorded.
log_index read_log_end(storage::file_system& files, const std::string& data_dir);

} // namespace troupe
