#pragma once

#include "storage/engine/rocksdb_engine.hpp"
#include "storage/fs/read_only_file_system.hpp"

#include <memory>
#include <optional>
#include <string>

namespace troupe::ctl {

/// Locates the files of a stopped member, which cannot start while this lives. Changes nothing.
struct member_files {
  /// @param directory a data directory, or only the directory of a store or of a Raft log.
  /// @param wal_dir replaces the --wal-dir that the directory names, which for a copy is the
  /// original's. It may be empty.
  /// @throws command_failed if it is none of them, or if the member runs.
  member_files(const std::string& directory, const std::optional<std::string>& wal_dir);

  storage::read_only_file_system files;
  std::string root;
  /// Empty if there is none.
  std::string state;
  std::string log;
  std::unique_ptr<storage::directory_lock> lock;
};

bool has_segments(const std::string& directory);

/// Opens a store that may be damaged, for reading. @throws storage_error
std::unique_ptr<storage::rocksdb_engine> open_damaged(const std::string& directory);

} // namespace troupe::ctl
