#pragma once

#include "messages/proto/changes.pb.h"
#include "storage/engine/engine.hpp"
#include "storage/mvcc/event.hpp"

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::mvcc {

/// Serializes events as `troupepb::Change`.
class event_serializer {
public:
  /// Appends `added` to `change`, which holds the earlier events of its revision. Only the first
  /// event adds its `stamp`.
  void append(const event& added, std::string_view stamp, std::string& change);

private:
  troupepb::Change scratch_;
};

/// Beyond a limit the oldest changes are dropped, so writes never wait for a client.
struct journal_limits {
  /// For entries while no client reads. A client that fails over from another member needs them.
  std::size_t idle_bytes = std::size_t{4} << 20;
  /// For entries, and again for key events, while a client reads. The journal becomes idle when
  /// twice as much has been added since the last read.
  std::size_t active_bytes = std::size_t{32} << 20;
};

/// Keeps a store's recent changes in memory for the change feed. It always records the effects that
/// the MVCC history lacks. While a client reads, it also keeps key events: those survive a
/// compaction, and cost no RocksDB read.
class change_journal {
public:
  /// The part of `troupepb::Position` that follows from the membership.
  struct lineage {
    std::uint64_t bootstrap_id = 0;
    std::uint64_t members_hash = 0;
  };

  /// The store after a log entry.
  struct point {
    std::uint64_t index = 0;
    std::int64_t revision = 1;
    std::uint64_t keys_hash = 0;
    lineage members = {};
  };

  /// The effects of one log entry, except its key events.
  struct journal_entry {
    point after;
    /// A serialized `troupepb::Change`; empty if only the membership changed.
    std::string change;
  };

  struct lookup {
    /// As of the requested index.
    lineage members;
    /// The first entry after that index.
    std::optional<journal_entry> next;
  };

  // The applier's thread.

  /// Nothing is recorded before this call.
  void start(const point& at, journal_limits limits = {});

  /// Records an effect of the current log entry. No `value`: a deletion.
  void on_record(storage::family where, std::string_view key,
                 std::optional<std::string_view> value);
  void on_compaction(std::int64_t revision);
  void on_feature_level(std::uint32_t level);

  /// Ends the current log entry. `members` is set if the entry changed the membership.
  void end_entry(std::uint64_t index, std::int64_t revision, std::uint64_t keys_hash,
                 std::optional<lineage> members);

  /// Publishes the ended entries, once their batch is visible in the store. `stamps` has one for
  /// each revision.
  void on_commit(std::span<const event> events, std::span<const std::string> stamps);

  // Any thread.

  /// Returns the newest published point, and makes the journal active.
  point begin_read();

  /// Returns none if entries after `index` were dropped, or were applied before `start`.
  std::optional<lookup> find_after(std::uint64_t index) const;

  /// Copies the events of `revision` as a serialized `troupepb::Change`, if the journal has them.
  bool find_events(std::int64_t revision, std::string& change) const;

private:
  void append_scratch();
  std::vector<std::string> serialize(std::span<const event> events,
                                     std::span<const std::string> stamps);
  void trim();

  // The applier's.
  bool started_ = false;
  journal_limits limits_;
  point applied_;
  std::string open_change_;
  std::vector<journal_entry> ended_;
  troupepb::Change scratch_;
  event_serializer serializer_;

  /// Guards all below. A reader holds it only to copy one change.
  mutable std::mutex mutex_;
  /// Also read without the mutex.
  std::atomic<bool> active_ = false;
  std::size_t bytes_since_read_ = 0;
  /// `entries_` is complete after `oldest_`, up to `newest_`.
  point oldest_;
  point newest_;
  std::deque<journal_entry> entries_;
  std::size_t entry_bytes_ = 0;
  /// Consecutive revisions that end at `newest_`.
  std::deque<std::string> revisions_;
  std::size_t revision_bytes_ = 0;
};

} // namespace troupe::mvcc
