#pragma once

#include "storage/backup/backup_reader.hpp"
#include "storage/etcd/bbolt_writer.hpp"
#include "storage/etcd/record_sorter.hpp"
#include "storage/etcd/schema.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

namespace troupe::etcd {

/// What a conversion found in a backup.
struct backup_summary {
  /// The keys that exist at the backup's revision.
  std::uint64_t keys = 0;
  /// Puts and deletions after the compaction revision.
  std::uint64_t changes = 0;
  /// The size of the largest put: its key and value.
  std::uint64_t largest_put_bytes = 0;
  std::uint64_t leases = 0;
  std::uint64_t users = 0;
  std::uint64_t roles = 0;
  bool auth_enabled = false;
  std::uint64_t auth_revision = 1;
  /// Keys and directories of the v2 API. Not converted.
  std::uint64_t v2_nodes = 0;
  /// Not converted.
  std::vector<alarm_record> alarms;
  std::uint64_t quotas = 0;
  /// A version or event has a time and an author, which are not converted.
  bool has_stamps = false;
};

struct conversion_options {
  /// Exists while the versions below the compaction revision are sorted.
  std::string sort_directory;
  std::size_t sort_buffer_bytes = record_sorter::default_buffer_bytes;
  /// Reports, in bytes, how many of the sorted versions are in the file. May throw, or be empty.
  std::function<void(std::uint64_t done, std::uint64_t total)> on_sorted;
};

/// Reads a whole backup, and puts its keys, history, compaction revision, leases, users and roles
/// into the buckets of `to`. Does not finish `to`.
/// @throws storage_error as the reader and the writer do, and `data_foreign` for content that etcd
/// cannot hold or would misbehave on.
backup_summary convert_backup(backup::backup_reader& from, bbolt_writer& to,
                              const conversion_options& options);

} // namespace troupe::etcd
