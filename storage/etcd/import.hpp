#pragma once

#include "storage/backup/restore_state.hpp"
#include "storage/engine/engine.hpp"
#include "storage/etcd/progress.hpp"
#include "storage/etcd/schema.hpp"

#include <cstdint>
#include <string>
#include <vector>

namespace troupe::etcd {

class database;

/// Returns whether the file starts like a bbolt database, as etcd's snapshots and `member/snap/db`
/// do and Troupe's backups do not. @throws storage_error io_error.
bool is_etcd_file(const std::string& path);

struct import_options {
  /// Imports a database that has a CORRUPT alarm.
  bool ignore_corrupt_alarm = false;
  progress_callback on_progress;
};

/// What an import found in the file. Revisions are those of the source, before any bump.
struct import_report {
  std::int64_t revision = 1;
  /// -1: never compacted.
  std::int64_t compacted = -1;
  /// The keys that exist at `revision`.
  std::uint64_t keys = 0;
  /// Puts and deletions after `compacted`.
  std::uint64_t changes = 0;
  /// Sorted as unsigned numbers.
  std::vector<lease_id> leases;
  /// Keys whose lease does not exist. As in etcd, they never expire.
  std::uint64_t keys_without_lease = 0;
  std::uint64_t users = 0;
  std::uint64_t roles = 0;
  bool auth_enabled = false;
  std::uint64_t auth_revision = 1;
  /// Such as "3.5.0"; empty if the file has none.
  std::string cluster_version;
  /// Not imported.
  std::vector<alarm_record> alarms;
  /// Not imported. The names are arbitrary bytes.
  std::vector<std::string> unknown_buckets;
  /// Opaque bytes that identify the imported content. The databases of two etcd members that have
  /// applied the same entries have the same digest, although the files differ.
  std::string content_digest;
  /// Of the new store.
  backup::restored_state state;
};

/// Writes the keys, history, leases, users and roles of an etcd database into an empty engine,
/// makes them durable, and verifies them against the file. `rules` mean what they do for a backup.
/// The new store is at `auth_feature_level`, and depends only on the content and the rules.
///
/// @throws storage_error data_damaged, data_foreign, or a disk failure. The engine's content is
/// then unusable.
import_report import_database(const database& from, storage::engine& to,
                              const backup::restore_rules& rules = {},
                              const import_options& options = {});

} // namespace troupe::etcd
