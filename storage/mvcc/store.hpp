#pragma once

#include "messages/ids.hpp"
#include "storage/engine/engine.hpp"
#include "storage/mvcc/count_index.hpp"
#include "storage/mvcc/digest.hpp"
#include "storage/mvcc/event.hpp"
#include "storage/mvcc/lease_walk.hpp"
#include "storage/mvcc/pinned.hpp"
#include "storage/mvcc/scan_meter.hpp"
#include "storage/mvcc/snapshot.hpp"
#include "storage/mvcc/source.hpp"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::mvcc {

class change_journal;

/// One transaction of the log: all its writes get the revision `revision() + 1` of the moment it
/// began, with sub-revisions in the order of the calls. It sees its own writes and those of every
/// earlier transaction of the open batch. Nothing is visible to snapshots before `store::commit`.
/// It ends with its destruction; what it wrote by then stays in the batch.
class write_txn : public source {
public:
  /// revision() of a transaction that has written is the one its writes get; before its first write
  /// it is the store's.
  /// @pre key is not empty. @returns what the key was before, if `want_previous`.
  std::optional<key_value> put(std::string_view key, std::string_view value, lease_id lease,
                               bool want_previous) {
    return put_owned(key, std::string{value}, lease, want_previous);
  }

  /// As `put`, without a copy: `value` becomes the value of the event.
  virtual std::optional<key_value> put_owned(std::string_view key, std::string value,
                                             lease_id lease, bool want_previous) = 0;

  /// Deletes the keys of `range` that exist now, in key order. @returns how many.
  virtual std::int64_t delete_range(const key_range& range) = 0;

  /// True once something was written.
  virtual bool changed() const = 0;

  /// Returns the key's current metadata, if it exists, without key and value. A recently used key
  /// needs no engine read.
  virtual std::optional<key_value_view> summarize(std::string_view key) = 0;
};

struct store_options {
  /// For the heads of keys written last, so that a put need not read the engine.
  std::size_t head_cache_bytes = std::size_t{32} << 20;
  count_limits count;
  /// The memory of the `range_cache`, and the most keys in one of its pages.
  std::size_t range_cache_bytes = std::size_t{32} << 20;
  std::size_t range_page_keys = 128;
};

/// The result of removing compacted history from the engine.
struct history_removal {
  /// The engine's floor afterwards; 0 if there was nothing to do.
  std::int64_t floor = 0;
  /// Estimate of the versions that became unreachable with this call.
  storage::version_totals released;
  /// Estimate of the bytes of unreachable versions that a later rewrite will reclaim.
  std::uint64_t reclaimable_bytes = 0;
  /// Whether some or all versions were rewritten.
  bool rewritten = false;
};

/// The versioned key space on an engine, and whatever else the applier keeps in the same batch.
///
/// One thread applies: it opens transactions one after the other, writes plain records, and ends
/// the batch with `commit`, which makes all of it visible and, with the engine's next flush point,
/// durable together with the log entry it came from. Only the functions under "any thread" may run
/// beside that. After a storage_error or invariant_error only destruction is left.
class store {
public:
  /// Opens what the engine holds; an empty engine is a store at revision 1.
  /// @throws storage_error data_damaged.
  explicit store(storage::engine& engine, store_options options = {});
  ~store();

  store(const store&) = delete;
  store& operator=(const store&) = delete;

  // The applier's thread.

  /// @pre no transaction is open. It must end before `commit` and before the store.
  std::unique_ptr<write_txn> begin();

  /// Sets the encoded stamp (messages/stamp.hpp) of the following revisions. Empty: none.
  void set_stamp(std::string_view stamp);

  /// Raises the floor: from here on in the batch, and for snapshots made after `commit`, reads
  /// below `at` fail. @pre compacted() < at <= revision(); no transaction is open.
  void compact(std::int64_t at);

  /// Continues at the revision `resumed`, which has no events. Those in between are
  /// `skipped_revisions`. Does nothing unless it is higher. @pre no transaction is open.
  void skip_to(std::int64_t resumed);

  /// The cluster feature level, including the open batch; 0 in a new store.
  std::uint32_t feature_level() const;

  /// Raises the level as part of the open batch; a level that is not higher changes nothing. From
  /// level 1 on the store has a format number that releases without feature levels refuse.
  /// @throws storage_error data_newer if this release does not support `level`.
  void raise_feature_level(std::uint32_t level);

  /// Recomputes `state_digest::records` from the floor and the plain records that `includes`
  /// selects, as part of the open batch. Reads all plain records.
  void rehash_records(const record_filter& includes);

  /// Plain records of lease, auth, member, v2 and meta. Reserved: in meta "state" and the keys
  /// named in engine.hpp, in lease the attachments (lease_key.hpp), which the store maintains.
  /// Reads see the open batch. `visit` shows [begin, end), ascending, until `show` returns false.
  void put(storage::family where, std::string_view key, std::string_view value);
  void erase(storage::family where, std::string_view key);
  bool get(storage::family where, std::string_view key, std::string& value) const;
  void visit(storage::family where, std::string_view begin, std::optional<std::string_view> end,
             const storage::read_view::shower& show) const;
  /// As `storage::read_view::seek`.
  std::optional<std::string> seek(storage::family where, std::string_view begin,
                                  std::string_view end) const;

  lease_walk walk_leases() const;

  /// Keys that the open batch has put or deleted, counted each time.
  std::size_t open_changes() const;

  /// Ends the batch: one atomic write. `applied` is the last entry whose effects are in it; it does
  /// not go back. @returns the batch's changes in the order of revision.
  std::vector<event> commit(entry_id applied);

  /// The newest revision, the floor (-1: none yet), the last entry; the open batch included, but
  /// for applied().
  std::int64_t revision() const;
  std::int64_t compacted() const;
  entry_id applied() const;
  state_digest digest() const;

  // Any thread.

  /// The recent changes, for the change feed.
  change_journal& journal() const;

  /// What is committed now; see `snapshot`.
  /// @param meter counts the keys that its gets, visits and counts read; outlives it.
  std::unique_ptr<mvcc::snapshot> snapshot(scan_meter* meter = nullptr) const;

  /// The same with all records and all history, for who reads long; see `pinned`.
  std::unique_ptr<mvcc::pinned> pin() const;

  /// The last entry whose effects a crash keeps: the log may be cut up to it.
  entry_id flushed() const;

  /// Everything committed becomes durable; blocks.
  void flush();

  /// Makes `directory`, which must not exist, a store of its own with everything committed so far;
  /// makes a flush point. Blocks. @returns the last entry whose effects are in it.
  entry_id checkpoint(const std::filesystem::path& directory) const;

  /// Whether history below the floor waits to be removed and may be; true at once after a crash
  /// that came between the two, and again when a snapshot or `pinned` that held some has ended.
  bool history_to_remove() const;

  /// Removes history below the floor from the engine. Blocks for long; readers and the applier
  /// continue. Removing obsolete versions rewrites their neighbours. So unless `all`, a key range
  /// is rewritten only if that takes at most `max_rewrite_ratio` bytes per reclaimed byte. The
  /// engine's floor never passes a snapshot's revision or a pinned floor. Nor does it pass the
  /// floor that survives a crash, so replayed entries read what they read the first time.
  history_removal remove_history(bool all, std::uint64_t max_rewrite_ratio = 4);

  /// As `remove_history(true)`, but rewrites `data` even if the floor has not moved.
  history_removal defragment();

  /// One slice of work for exact counts: reads up to about `max_keys` keys. Wanted after opening a
  /// store, and from time to time as it grows; until then counts of the rest walk over their keys.
  /// @returns false if there is nothing left to do for now.
  bool refine_counts(std::size_t max_keys);

  /// How many keys there are now; none while they are not all counted. Safe on any thread.
  std::optional<std::int64_t> keys() const;

private:
  class state;
  class txn;
  class reader;
  class pin_holder;

  std::unique_ptr<state> state_;
};

} // namespace troupe::mvcc
