#pragma once

#include "storage/etcd/progress.hpp"

#include <cstdint>
#include <optional>
#include <string>

/// The figures that etcd and its tools compute from a database, computed from a file. Both
/// functions throw storage_error: data_foreign, data_damaged, data_newer or io_error.
namespace troupe::etcd {

struct file_status {
  /// As `snapshot status` of every etcd release: CRC-32C of all bucket names and records.
  std::uint32_t hash = 0;
  /// As `snapshot status`: the revision of the last record, or 0. A compaction may have removed the
  /// records of later revisions.
  std::int64_t last_record_revision = 0;
  /// The revision at which a store restored from the file starts.
  std::int64_t revision = 1;
  /// -1: never compacted.
  std::int64_t compacted = -1;
  /// The keys that exist at `revision`: the total that etcd 3.6 and later show.
  std::uint64_t live_keys = 0;
  /// The records of all buckets: the total that etcd 3.4 and 3.5 show.
  std::uint64_t records = 0;
  /// Of the pages in use.
  std::uint64_t bytes = 0;
  /// The storage version, such as "3.6.0"; empty before etcd 3.6.
  std::string version;
};

/// Reads and checks all of a snapshot or member database, and its SHA-256 if it has one.
file_status read_status(const std::string& path, const progress_callback& on_progress = {});

struct kv_hash {
  std::uint32_t hash = 0;
  std::int64_t revision = 0;
  /// A member's hash is comparable only if it reports the same compaction revision.
  std::int64_t compacted = -1;
};

/// Computes what `Maintenance.HashKV` of etcd returns for revision `at`, by default the newest.
/// Does not check the SHA-256. @throws storage_error compacted, future_revision.
kv_hash hash_kv(const std::string& path, std::optional<std::int64_t> at = std::nullopt,
                const progress_callback& on_progress = {});

} // namespace troupe::etcd
