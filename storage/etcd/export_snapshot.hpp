#pragma once

#include "storage/etcd/backup_converter.hpp"
#include "storage/fs/staged_file.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

namespace troupe::etcd {

struct export_options {
  /// Called on the caller's thread with the progress of a step, in bytes. The steps are "read",
  /// "sorted", "hashed" and "verified". To cancel, throw. May be empty.
  std::function<void(std::string_view step, std::uint64_t done, std::uint64_t total)> on_progress;
  std::size_t sort_buffer_bytes = record_sorter::default_buffer_bytes;
  /// The version that `etcdutl snapshot status` shows. Empty: none, as in the files of etcd 3.5 and
  /// earlier.
  std::string_view storage_version = {};
  /// Lets `export_snapshot` convert a backup that has v2 data, which etcd's format cannot hold.
  bool drop_v2 = false;
};

struct export_report {
  backup::description source;
  backup_summary content;
  /// Of the snapshot file.
  std::uint64_t bytes = 0;
  /// What HashKV at the backup's revision returns on an etcd that is restored from the snapshot.
  std::uint32_t kv_hash = 0;
};

/// Writes and verifies the snapshot as `export_snapshot` does, but does not commit `output`, report
/// the step "read" or set `kv_hash`.
export_report write_snapshot(backup::backup_reader& reader, const staged_file& output,
                             const export_options& options);

/// Converts a Troupe backup into a snapshot that etcd 3.4 and later can restore. The snapshot is
/// read back and verified before it gets its name; its mode is 0600.
///
/// Works in the directory `snapshot_path`.part, which remains only if the process is killed.
/// @throws storage_error, also if `snapshot_path` exists.
export_report export_snapshot(const std::string& backup_path, const std::string& snapshot_path,
                              const export_options& options = {});

} // namespace troupe::etcd
