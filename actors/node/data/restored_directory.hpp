#pragma once

#include "actors/node/data/data_directory.hpp"
#include "actors/node/node_config.hpp"
#include "messages/proto/record.pb.h"
#include "storage/backup/restore_state.hpp"
#include "storage/etcd/import.hpp"
#include "storage/fs/file_system.hpp"

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace troupe {

namespace changes {
class replayer;
} // namespace changes

struct restored_directory;

/// What a backup is restored to: one member of a new cluster.
struct restore_order {
  /// Path to a Troupe backup, an etcd snapshot or the database of a stopped etcd member.
  std::string backup;
  /// Must not exist, be empty, or hold only an unfinished restore. lost+found and empty `log/` and
  /// `state/` directories, which may be symlinks or mount points, count as empty.
  std::string data_dir;
  /// Of this member; one of `initial_cluster`.
  std::string name;
  /// The new cluster. Each of its members restores the same file with the same order, but for its
  /// own name and directory.
  std::vector<founding_member> initial_cluster;
  std::string cluster_token = "etcd-cluster";
  /// The SHA-256 at the file's end may be wrong or missing; all other checksums still count.
  bool skip_digest = false;
  backup::restore_rules rules;
  /// Progress through a Troupe backup, in bytes. To cancel, throw.
  std::function<void(std::uint64_t done, std::uint64_t total)> on_progress;
  /// Directory for the Raft log; must be missing or empty. Empty string: `data_dir`/log.
  std::string wal_dir = {};
  /// Used if `backup` is an etcd file.
  etcd::import_options import_options = {};
  /// Called once an etcd file is imported and verified, before the directory becomes usable. If it
  /// throws, the restore fails.
  std::function<void(const etcd::import_report&)> confirm_import = {};
  /// Applies changes on top of `backup`, before `confirm_import`. `base` lacks its identity. The
  /// rules start as a copy of `rules`, may be changed, and take effect after the replay. The new
  /// IDs then derive from `replayer::state_id` instead of the file. If it throws, the restore
  /// fails.
  std::function<void(changes::replayer&, const restored_directory& base, backup::restore_rules&)>
    replay = {};
  /// What the member proposes at its first start; it may differ between members. `replay` may
  /// still change it. Null: the cluster continues at the restored revision, with all leases.
  /// Without a `moment_ms`, that is the time of `backup`.
  std::shared_ptr<record::Recovery> recovery = nullptr;
};

struct restored_directory {
  data_identity identity;
  /// Of the backup. For an etcd file only `revision` and `compacted` are set.
  backup::description from;
  backup::restored_state state;
  /// Set if the source was an etcd file.
  std::optional<etcd::import_report> imported = std::nullopt;
  /// The size of the cluster that the backup was taken from.
  std::uint64_t source_members = 0;
  /// The size of the new store, which counts against the quota.
  std::uint64_t store_bytes = 0;
};

/// Makes the checks of the member and the target directories with which `restore_backup` starts.
/// Writes nothing, and ignores `order.backup`. @throws storage_error data_foreign.
void check_restore_order(const restore_order& order);

/// Makes a data directory on which a node starts as a member of a new cluster, with the state of a
/// backup and the configuration of `initial_cluster` as the first entry of its log. The ids of
/// cluster and members come of peer URLs and token, and of the backup and the rules: who knew the
/// old cluster, or restored another file, is not taken for one of this.
///
/// All or nothing: a node does not start on what a crash leaves, and a new attempt replaces it.
/// After an exception nothing of it is left.
/// @throws storage_error of backup::backup_reader or etcd::import_database, or a disk failure;
/// `data_foreign` if `data_dir` is in use or `name` is not a member's; `data_locked` if another
/// restore into it runs, or if etcd has the source open.
restored_directory restore_backup(const restore_order& order, storage::file_system& files);

} // namespace troupe
