#pragma once

#include "storage/storage_error.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

namespace troupe::storage {

/// The parts of the state machine's store. `data` keeps versions of each key, named by the revision
/// that wrote them; the others are plain ordered maps. Keys of `events` start with a revision, 8
/// bytes big-endian, and are erased from below as the floor rises. Layouts: storage/format.md.
enum class family : std::uint8_t { data, events, lease, auth, member, meta, v2 };

inline constexpr std::size_t family_count = 7;

/// From 0 to `family_count` - 1.
inline std::size_t index(family which) {
  return static_cast<std::size_t>(which);
}

std::string_view name(family which);

/// Changes that become visible and durable together or not at all. Of two changes of one key the
/// later counts, also of two versions at one revision.
class write_batch {
public:
  virtual ~write_batch() = default;

  /// @pre key is not empty; `at` > floor; no version of the key at a higher revision exists.
  virtual void put_version(std::string_view key, std::int64_t at, std::string_view value) = 0;

  /// From `at` on the key does not exist. The same preconditions.
  virtual void erase_version(std::string_view key, std::int64_t at) = 0;

  /// The following: every family but `data`. @pre key is not empty, and does not begin with a zero
  /// byte and "marker", which engines keep for themselves.
  virtual void put(family where, std::string_view key, std::string_view value) = 0;
  virtual void erase(family where, std::string_view key) = 0;

  /// Erases the keys of [begin, end). @pre `where` is `events`, and it has no key below `begin`:
  /// the event history is only ever trimmed from its oldest end.
  virtual void erase_range(family where, std::string_view begin, std::string_view end) = 0;

  virtual void clear() = 0;
  virtual bool empty() const = 0;

  /// About how much memory the changes take.
  virtual std::size_t bytes() const = 0;
};

/// Reads. Calls may come from any thread. A visit shows every key of its range or throws
/// storage_error; it never ends early because a file is corrupt or unreadable.
class read_view {
public:
  enum class found { yes, no, below_floor };

  virtual ~read_view() = default;

  /// The same view, but it reads no value that is stored apart: such a version is shown as an
  /// encoded `value_reference`. Lives as long as this one.
  virtual const read_view& heads() const {
    return *this;
  }

  /// The version of the key as of `at`. @returns below_floor if `at` < the engine's floor at the
  /// end of the read.
  virtual found get_version(std::string_view key, std::int64_t at, std::string& value) const = 0;

  /// As `get_version`, but from memory only: it never waits for the disk. @returns none if only
  /// `get_version` can tell, or if the version is larger than `max_bytes`.
  virtual std::optional<found> get_cached_version(std::string_view key, std::int64_t at,
                                                  std::size_t max_bytes,
                                                  std::string& value) const = 0;

  using shower = std::function<bool(std::string_view key, std::string_view value)>;

  /// Shows the keys of [begin, end) that exist as of `at`, ascending, until `show` returns false;
  /// no end: all from `begin` on. `show` may use the engine. @returns below_floor if `at` < floor,
  /// and possibly after some keys if the floor passes `at` meanwhile.
  virtual found visit_versions(std::string_view begin, std::optional<std::string_view> end,
                               std::int64_t at, const shower& show) const = 0;

  /// As `visit_versions`, for background scans: what it reads does not enter the engine's cache.
  virtual found visit_uncached(std::string_view begin, std::optional<std::string_view> end,
                               std::int64_t at, const shower& show) const {
    return visit_versions(begin, end, at, show);
  }

  /// Shows the versions of `keys`, which ascend, as of `at`, until `show` returns false. Its cost
  /// does not depend on the old versions and tombstones between them.
  /// @param fill_cache whether what it reads enters the engine's cache.
  /// @returns no at the first key that does not exist; below_floor, possibly after some keys.
  virtual found visit_known(std::span<const std::string_view> keys, std::int64_t at,
                            bool fill_cache, const shower& show) const;

  /// @param at the revision of the version; may be 0 if that is at or below the floor.
  /// @param value none for a deletion.
  /// @returns false to end the scan.
  using version_visitor = std::function<bool(std::string_view key, std::int64_t at,
                                             std::optional<std::string_view> value)>;

  /// Scans [begin, end) of `data`: the keys ascending, and the versions of each key from the newest
  /// down. Versions that the floor hides are included until a compaction removes them.
  virtual void visit_all_versions(std::string_view begin, std::optional<std::string_view> end,
                                  bool fill_cache, const version_visitor& visitor) const = 0;

  /// The following: every family but `data`.
  virtual bool get(family where, std::string_view key, std::string& value) const = 0;
  virtual void visit(family where, std::string_view begin, std::optional<std::string_view> end,
                     const shower& show) const = 0;

  /// Returns a position in [begin, end) below which that range has no key, or none if it has no
  /// key at all. The position is the first key or a deleted one, so unlike in `visit` the cost does
  /// not depend on the number of tombstones.
  virtual std::optional<std::string> seek(family where, std::string_view begin,
                                          std::string_view end) const;

  /// Visits one range after the other, cheaply where each lies little above the one before. Nothing
  /// is written to the engine while it lives. Used by one thread at a time.
  class walker {
  public:
    virtual ~walker() = default;

    /// As `visit` of the view.
    virtual void visit(std::string_view begin, std::string_view end, const shower& show) = 0;
  };

  /// @pre `where` is neither `data` nor `events`.
  virtual std::unique_ptr<walker> walk(family where) const = 0;
};

struct engine_sizes {
  /// In files, all families, replaced versions included.
  std::uint64_t on_disk = 0;
  /// Estimate of `on_disk` after everything replaced is removed; at most `on_disk`.
  std::uint64_t live = 0;
  /// Written and not yet in files.
  std::uint64_t unflushed = 0;
  /// Estimate of the versions in `data`, deletions and replaced ones included.
  std::uint64_t versions = 0;
  /// The parts of `on_disk`, if the engine has files.
  std::array<std::uint64_t, family_count> on_disk_by_family{};

  /// What the store takes, in files and in memory.
  std::uint64_t total() const {
    return on_disk + unflushed;
  }

  /// What it would take without what is replaced.
  std::uint64_t in_use() const {
    return live + unflushed;
  }
};

/// A number of versions in `data`, and the uncompressed size of their keys and values.
struct version_totals {
  std::uint64_t count = 0;
  std::uint64_t bytes = 0;

  version_totals& operator+=(const version_totals& other) {
    count += other.count;
    bytes += other.bytes;
    return *this;
  }

  friend bool operator==(const version_totals&, const version_totals&) = default;
};

/// A change in how RocksDB throttles writes to one column family.
struct write_stall {
  enum condition_type { none, delayed, stopped };

  condition_type condition = none;
  /// Both are valid during the callback. The cause is empty if the stall has ended.
  std::string_view column_family;
  std::string_view cause;

  bool operator==(condition_type other) const {
    return condition == other;
  }
};

/// What happens outside of any call; called on the engine's own threads, must not block or throw.
struct engine_listener {
  /// A flush failed, or a compaction for another reason than a full disk. Final: nothing written
  /// from now on reaches the disk, and every later write throws.
  std::function<void(const storage_error&)> on_background_error;
  /// Flushes or compactions cannot keep up: writes take longer or wait.
  std::function<void(write_stall)> on_write_stall;
  /// A warning or error line from RocksDB's own log.
  std::function<void(std::string_view)> on_warning = nullptr;
  /// A flush has begun (true) or completed (false); once for each of its column families.
  std::function<void(bool)> on_flush = nullptr;
};

/// The state machine's store: atomic batches without a log of its own. A crash goes back to one of
/// its flush points, and to that in all families at once; whoever uses it replays the Raft log from
/// there. Everything throws storage_error if the disk fails, after which only destruction is left.
///
/// One thread writes; reads, `flush`, `raise_floor`, `compact`, `checkpoint` and `sizes` may run on
/// others beside it.
class engine {
public:
  virtual ~engine() = default;

  virtual std::unique_ptr<write_batch> make_batch() const = 0;

  /// Atomic; visible to later reads, durable with the next flush point. Leaves `batch` as it is.
  virtual void write(write_batch& batch) = 0;

  /// Each read sees what is written at its beginning.
  virtual const read_view& latest() const = 0;

  /// All reads see what was written when it was made. Must end before the engine does.
  virtual std::unique_ptr<read_view> snapshot() const = 0;

  /// Makes everything written before the call durable, in all families at once. The engine also
  /// makes flush points by itself, at any time.
  virtual void flush() = 0;

  /// What a crash now would leave of this key of `meta`.
  virtual std::optional<std::string> durable(std::string_view meta_key) const = 0;

  /// Versions below `at` become unreadable at once, and durably so; `at` itself stays readable.
  /// Lowering it has no effect. What it reaches must be durable first: the floor outlives a crash
  /// that the versions above it do not.
  virtual void raise_floor(std::int64_t at) = 0;

  /// 0 if it was never raised.
  virtual std::int64_t floor() const = 0;

  /// Removes from the disk what is erased or replaced below the floor: in `events` always, in
  /// `data`, `lease` and `v2` if `data_too`, at the price of reading and writing all of them. Long;
  /// makes a flush point.
  virtual void compact(bool data_too) = 0;

  /// As `compact(true)`, for the versions of the keys in [begin, end) and their neighbours.
  virtual void compact_keys(std::string_view /*begin*/, std::string_view /*end*/) {
    compact(true);
  }

  /// Does one slice of the work that moves older versions into the current format; the last one may
  /// be long. Returns the share that is done, or none if nothing is left. One thread calls it.
  /// @throws storage_error disk_full or data_damaged with the store intact; it may be called again.
  virtual std::optional<double> migrate() {
    return std::nullopt;
  }

  /// A running or later `compact` returns soon, its work undone or half done; from any thread.
  /// Nothing to do where it is never long.
  virtual void cancel_compactions() {}

  /// Makes `directory`, which must not exist, a store with everything written so far, the floor
  /// included; cheap on the same file system. Makes a flush point.
  virtual void checkpoint(const std::filesystem::path& directory) = 0;

  /// What a checkpoint of this engine holds under a key of `meta`; leaves it as it is.
  virtual std::optional<std::string> read_checkpoint(const std::filesystem::path& directory,
                                                     std::string_view meta_key) const = 0;

  virtual engine_sizes sizes() const = 0;

  /// All flushed versions in `data`, including obsolete ones and tombstones. Reads file metadata
  /// only.
  virtual version_totals stored_versions() const = 0;

  /// An estimate of the bytes of `stored_versions` that have keys in [begin, end).
  virtual std::uint64_t stored_bytes(std::string_view /*begin*/, std::string_view /*end*/) const {
    return stored_versions().bytes;
  }

  /// The versions that are visible at revision `at`. Scans all of `data`; after
  /// `cancel_compactions` it may return early with a partial result. @pre at >= floor().
  virtual version_totals live_versions(std::int64_t at) const = 0;
};

/// The format number of a new store, which is at feature level 0.
inline constexpr std::uint64_t store_format = 3;
/// The format number of a store from feature level 1 on.
inline constexpr std::uint64_t leveled_store_format = 4;
/// The format number from `separate_values_feature_level` on.
inline constexpr std::uint64_t separate_values_format = 5;

/// The value of `format_key` at a feature level above 0.
std::string format_at(std::uint32_t feature_level);

// Keys of `meta` that describe the store itself; the values are decimal numbers.
inline constexpr std::string_view format_key = "format";
/// Absent at feature level 0.
inline constexpr std::string_view feature_level_key = "feature_level";
/// Present only in a format 4 store that was created with format 1 or 2. It differs between
/// members, so it is part of no hash and of no backup.
inline constexpr std::string_view timestamps_key = "timestamps_per_revision";
/// The progress of `engine::migrate`. It differs between members too.
inline constexpr std::string_view migration_key = "_migration";

/// The cluster feature level that the store records. @throws storage_error data_damaged.
std::uint32_t read_feature_level(const read_view& view);

/// True if `data` has one RocksDB timestamp per revision, as in formats 1 and 2, instead of two.
bool has_one_timestamp_per_revision(const read_view& view);

/// @param subject what needs the level, for the error message.
/// @throws storage_error data_newer if this release does not support `level`.
void check_feature_level(std::uint32_t level, const std::string& subject);

/// Checks the format and feature level of a store that was just opened, and writes the format
/// number into a new one. Format 1 is upgraded to 2; other formats stay unchanged.
/// @throws storage_error data_newer if a later release wrote it, data_damaged, data_foreign if
/// there is data and no format number.
void check_format(engine& store);

} // namespace troupe::storage
