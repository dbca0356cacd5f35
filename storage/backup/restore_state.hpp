#pragma once

#include "storage/backup/backup_reader.hpp"
#include "storage/engine/engine.hpp"
#include "storage/mvcc/record.hpp"

#include <cstddef>
#include <cstdint>

namespace troupe::backup {

struct restore_rules {
  /// The revision becomes higher by this than that of the backup: so that nobody who has seen
  /// revisions which came after the backup meets them a second time with other content.
  std::int64_t bump_revision = 0;
  /// All history up to the new revision counts as compacted: who knew the old cluster's is told so.
  /// Required if `bump_revision` is positive.
  bool mark_compacted = false;
  /// What the new log takes the state for: the entry before its first.
  entry_id applied{};
  /// Written at once.
  std::size_t batch_bytes = std::size_t{4} << 20;
};

struct restored_state {
  std::int64_t revision = 1;
  /// -1: all history is there.
  std::int64_t compacted = -1;
};

/// Writes the state of a backup into an engine that holds none, as the state before the first entry
/// of a new log (`restore_rules::applied`), and makes it durable. Keys keep their revisions, leases
/// what is left of their TTL. Members and what else describes the old cluster itself (`meta`) stay
/// behind, except for the feature level and the skipped revisions.
///
/// @throws storage_error `data_damaged` and so on by the reader, `data_foreign` if the engine holds
/// a state, or a failure of the disk. Then the engine's content is of no use: only at the very end
/// is it known that the backup is good.
restored_state restore_state(backup_reader& from, storage::engine& to,
                             const restore_rules& rules = {});

/// The first step of a restore: returns the state record that results from applying `rules` to the
/// revisions of `source`. @throws storage_error data_foreign if `to` is not empty or the rules are
/// invalid.
mvcc::store_state plan_restore(const storage::engine& to, const restored_state& source,
                               const restore_rules& rules);

/// As `plan_restore`, for a store that is already filled.
mvcc::store_state apply_rules(const restored_state& source, const restore_rules& rules);

/// The last step of a restore: writes the feature level and the state record, flushes, and raises
/// the engine's floor.
restored_state finish_restore(storage::engine& to, const mvcc::store_state& end,
                              std::uint32_t feature_level);

} // namespace troupe::backup
