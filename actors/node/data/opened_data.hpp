#pragma once

#include "actors/node/data/data_directory.hpp"
#include "actors/node/data/quarantine.hpp"
#include "actors/node/node_config.hpp"
#include "messages/clock.hpp"
#include "messages/features.hpp"
#include "messages/membership.hpp"
#include "messages/proto/record.pb.h"
#include "messages/raft.hpp"
#include "storage/checkpoint/state_files.hpp"
#include "storage/engine/engine.hpp"
#include "storage/fs/file_system.hpp"
#include "storage/mvcc/store.hpp"
#include "storage/raft_log/raft_log.hpp"
#include "storage/storage_error.hpp"

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace troupe {

/// What a node finds, or founds, on its disk before its actors start.
struct opened_data {
  /// The data directory, absolute.
  std::string directory;
  /// The directory that holds `incoming/` and `outgoing/`; see `state_files::prepare_staging`.
  std::string staging;
  data_identity identity;
  /// The cluster feature level and the bootstrap id at the start.
  feature_status features;
  std::shared_ptr<storage::raft_log> log;
  /// The boot count is raised and synced.
  hard_state hard;
  /// Drawn for this boot; see `member_run`.
  std::uint64_t incarnation = 0;
  /// The newest run of each other member that state and log know of.
  std::map<member_id, member_run> runs;
  entry_id before_first;
  std::vector<entry> entries;
  storage::lost_tail lost;
  /// Set if the state on the disk is not to be used: then the store is an empty one in memory,
  /// which nobody reads or writes, and this record tells what the state would.
  std::optional<quarantine_record> quarantine;
  /// Set if the state was restored, and no member has started on it yet.
  std::optional<record::Recovery> recovery;
  /// Counts the starts and completions of the engine's flushes: odd while one is running.
  std::shared_ptr<std::atomic<std::uint64_t>> flush_events =
    std::make_shared<std::atomic<std::uint64_t>>(0);
  std::unique_ptr<storage::engine> engine;
  std::unique_ptr<mvcc::store> store;

  /// The last entry that this member has applied, and its state holds.
  entry_id applied() const;
  /// The last that it may have applied before: its state may have been ahead of what is on disk.
  entry_id last_applied_before() const;
  /// The configuration then; without members if there was none.
  configuration members() const;
};

/// Opens the store of the state machine in a directory, or makes it. @throws storage_error.
using engine_opener = std::function<std::unique_ptr<storage::engine>(
  const std::string& directory, storage::engine_listener listener)>;

/// Of this member's Raft log.
storage::raft_log_options log_options(const node_config& config, const data_identity& identity);

/// RocksDB, within the share of the memory budget that is the store's.
engine_opener rocksdb_opener(const node_config& config);

/// Opens RocksDB read-only. A directory without a store gives an empty engine in memory.
engine_opener rocksdb_inspector();

/// Who this member is in the cluster that `config` founds. @throws storage_error `data_foreign` if
/// it is not among those that found it.
data_identity founding_identity(const node_config& config);

/// The newest configuration of its log, or of its state; without members if neither has one.
configuration in_force(const opened_data& data);

/// Opens the data directory of `config`, whose parent exists; founds a cluster in a directory that
/// holds none, of the members of `config.initial_cluster` or of this one: the log then begins with
/// a configuration entry that every founding member writes alike. A state of another member that
/// was decided on (installation.hpp) takes its place first.
/// @throws storage_error, also `data_damaged` if the state is ahead of the log: then the log is not
/// the one the state came from; `data_foreign` if this member is not among those that found the
/// cluster, or was removed from it. A directory that was founded to join a cluster (`joined`) gets
/// its log from the others. With `config.force_new_cluster` the log gets a configuration of this
/// member alone behind everything it holds: what it has may have been acknowledged.
/// A state that is in quarantine (quarantine.hpp) is not opened. One that is damaged, or that
/// `config.check_state` finds to be other than it was written, gets there if there are others to
/// take one from.
/// @param on_store_failure called at most a few times, on any thread: the state machine's store
/// cannot write any more.
/// @param inspect if set, the state is checked through it first, so that a start that is refused
/// for damage changes no file.
/// @param time for a recovery (storage/requests/recovery.hpp). Null: a forced start makes none,
/// which suits only a member that is known to have the whole history.
opened_data open_data(const node_config& config, storage::file_system& files,
                      const engine_opener& open_engine, storage::state_files& states,
                      std::function<void(const storage::storage_error&)> on_store_failure,
                      const engine_opener& inspect = nullptr, const clock* time = nullptr);

} // namespace troupe
