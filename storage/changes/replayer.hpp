#pragma once

#include "messages/proto/changes.pb.h"
#include "storage/backup/restore_state.hpp"
#include "storage/mvcc/store.hpp"

#include <cstddef>
#include <cstdint>
#include <string>

namespace troupe::changes {

/// Applies changes to a restored base, with their original revisions and in batches. It expires no
/// lease. Not thread-safe. After an exception the engine's content is unusable.
class replayer {
public:
  /// etcd does not report a lease that ends between two polls. If a replay stops while keys have
  /// such a lease, `finish` creates it with this TTL, so that the keys expire.
  static constexpr std::int64_t unknown_lease_ttl_seconds = 60;

  /// `engine` holds the base, and outlives the replayer.
  explicit replayer(storage::engine& engine) : engine_(engine), store_(engine) {}

  /// @throws storage_error data_damaged if the change does not continue the store: a revision is
  /// skipped or repeated, a deleted key is missing, or a key's version, its create revision or
  /// `keys_hash` differs. data_newer for an unsupported feature level or family.
  void apply(const troupepb::Change& change);

  std::int64_t revision() const {
    return store_.revision();
  }

  /// Commits the open batch and returns the store. Its snapshots may be read on other threads while
  /// the replay continues.
  const mvcc::store& store();

  /// Makes all changes durable, which shortens a later `finish`.
  void flush();

  /// Returns a printable hash of the revision, compaction revision, feature level, keys, leases,
  /// users, roles and v2 keys. It does not depend on the base or on batching. Reads no v3 key.
  std::string state_id();

  /// Applies `rules` to the replayed state, and makes it durable. Only `state_id` may follow, and
  /// it ignores `rules`. @throws storage_error data_foreign if the rules are invalid.
  backup::restored_state finish(const backup::restore_rules& rules);

private:
  void apply_events(const troupepb::Change& change);
  void apply_record(const troupepb::RecordWrite& write);
  void clear(storage::family where);
  void create_unknown_leases();
  void commit();

  storage::engine& engine_;
  mvcc::store store_;
  /// Estimated memory of the open batch.
  std::size_t batch_bytes_ = 0;
};

/// Returns false for a change that a base at this position already contains.
bool is_after(const troupepb::Change& change, const troupepb::Position& base);

/// Returns the write that grants a lease.
troupepb::RecordWrite lease_granted(lease_id lease, std::int64_t ttl_seconds);

/// Returns the write that removes a lease. Its keys are deleted by events of their own.
troupepb::RecordWrite lease_ended(lease_id lease);

} // namespace troupe::changes
