#pragma once

#include "storage/engine/engine.hpp"
#include "storage/engine/rocksdb_cache_cleaner.hpp"
#include "storage/engine/rocksdb_durable_memo.hpp"
#include "storage/engine/rocksdb_failure_note.hpp"
#include "storage/engine/rocksdb_flush_gate.hpp"
#include "storage/engine/rocksdb_guarded_env.hpp"
#include "storage/engine/rocksdb_pace.hpp"
#include "storage/engine/rocksdb_write_throttle.hpp"
#include "storage/engine/value_reference.hpp"

#include <array>
#include <atomic>
#include <bit>
#include <cstdint>
#include <cstring>
#include <filesystem>
#include <memory>
#include <mutex>
#include <rocksdb/cache.h>
#include <rocksdb/convenience.h>
#include <rocksdb/db.h>
#include <rocksdb/perf_level.h>
#include <rocksdb/write_buffer_manager.h>
#include <span>
#include <string>
#include <string_view>
#include <vector>

// What the parts of the engine on RocksDB share; of no use to others.

namespace troupe::storage {

static_assert(std::endian::native == std::endian::little, "timestamps are little-endian");

/// As RocksDB wants it; see `rocksdb_database::written_at`.
class timestamp {
public:
  explicit timestamp(std::uint64_t at) {
    std::memcpy(bytes_, &at, sizeof at);
  }

  rocksdb::Slice slice() const {
    return {bytes_, sizeof bytes_};
  }

private:
  char bytes_[sizeof(std::uint64_t)];
};

inline rocksdb::Slice slice(std::string_view text) {
  return {text.data(), text.size()};
}

inline std::string_view text(const rocksdb::Slice& slice) {
  return {slice.data(), slice.size()};
}

/// In every plain family; not shown by visits. See `rocksdb_database::write_locked`.
inline constexpr std::string_view marker_key{"\0marker", 7};

/// Turns off RocksDB's per-thread counters, which are on by default and take a tenth of a write's
/// time. A thread that has chosen a higher level, to count its steps, keeps it.
inline void count_nothing() {
  if (rocksdb::GetPerfLevel() == rocksdb::PerfLevel::kEnableCount)
    rocksdb::SetPerfLevel(rocksdb::PerfLevel::kDisable);
}

/// The column families in the order of their ids, after `default`: those of `family`, and then one
/// for each `value_place` outside `data`.
inline constexpr std::size_t all_family_count = family_count + 2;

inline std::size_t index(value_place place) {
  return family_count + static_cast<std::size_t>(place) - 1;
}

/// @pre position < all_family_count.
inline std::string_view family_name(std::size_t position) {
  if (position < family_count)
    return name(static_cast<family>(position));
  return position == index(value_place::blob) ? "blobs" : "values";
}

struct rocksdb_database {
  std::filesystem::path directory;
  std::unique_ptr<rocksdb::Env> env;
  std::shared_ptr<rocksdb_failure_note> failures = std::make_shared<rocksdb_failure_note>();
  std::shared_ptr<rocksdb::Cache> cache;
  std::shared_ptr<rocksdb_cache_cleaner> cache_cleaner = std::make_shared<rocksdb_cache_cleaner>();
  std::shared_ptr<const rocksdb::WriteBufferManager> write_buffers;
  std::unique_ptr<rocksdb::DB> db;
  rocksdb::ColumnFamilyHandle* unused_default = nullptr;
  /// The first `open_families` exist. Release 0.6 refuses a store with the last two, so they are
  /// created from `value_families` when the first version needs them.
  std::array<rocksdb::ColumnFamilyHandle*, all_family_count> handles{};
  std::atomic<std::size_t> open_families = 0;
  std::vector<rocksdb::ColumnFamilyDescriptor> value_families;
  std::atomic<std::int64_t> floor = 0;
  /// Timestamps of a revision: 1 in stores of a format before 3.
  std::uint64_t per_revision = 2;
  /// Estimated memtable bytes of the writes since the last call of `rocksdb_engine::flush`.
  std::atomic<std::uint64_t> written_bytes = 0;
  /// The store has format 5, so new versions go to their `place_of`.
  std::atomic<bool> separates_values = false;
  /// Set during a manual rewrite. See `make_obsolete_value_filter`.
  std::atomic<rocksdb::ColumnFamilyHandle*> rewritten_family = nullptr;
  /// See `make_copied_value_filter`.
  std::atomic<bool> is_replacing_copied = false;
  std::atomic<bool> cancel_compactions = false;
  /// Held during a blob garbage collection, which changes a family's options.
  std::mutex collecting_blobs;
  std::shared_ptr<rocksdb_flush_gate> gate = std::make_shared<rocksdb_flush_gate>();
  std::shared_ptr<rocksdb_durable_memo> durable = std::make_shared<rocksdb_durable_memo>();
  std::shared_ptr<rocksdb_pace> pace;
  std::unique_ptr<rocksdb_write_throttle> throttle;

  rocksdb::ColumnFamilyHandle* handle(family where) const {
    return handles[index(where)];
  }

  std::span<rocksdb::ColumnFamilyHandle* const> families() const {
    return std::span{handles}.first(open_families);
  }

  /// `data`, and then `blobs` and `values` if they exist.
  std::vector<rocksdb::ColumnFamilyHandle*> version_families() const;

  /// The key of a version in `blobs` or `values`. Valid until the thread's next call.
  static rocksdb::Slice value_key(std::string_view key, std::uint64_t revision);

  /// Adds a whole version to a batch. @pre no lock of the gate is held.
  void put_value(rocksdb::WriteBatch& changes, value_place place, std::string_view key,
                 std::uint64_t revision, std::string_view version);

  /// Reads what `put_value` has written.
  rocksdb::Status get_value(const rocksdb::ReadOptions& options, value_place place,
                            std::string_view key, std::uint64_t revision,
                            rocksdb::PinnableSlice& version) const;

  /// The approximate share of a family's table files that has keys in [begin, end).
  double share_of(rocksdb::ColumnFamilyHandle* family, std::string_view begin,
                  std::string_view end) const;

  /// Writes a batch to the memtables. `has_versions` says whether it changes `data`.
  /// @pre the gate's `writing` is held.
  void write_locked(rocksdb::WriteBatch& changes, bool has_versions);

  /// The last sequence number in a manifest from `rebuild_manifest`, which knows neither the bounds
  /// nor the order of its tables. Only iterators read such a database correctly.
  static constexpr std::uint64_t rebuilt_sequence = std::uint64_t{1} << 55;

  timestamp written_at(std::int64_t revision) const {
    return timestamp{static_cast<std::uint64_t>(revision) * per_revision};
  }

  /// What a reader sees of `revision`, and the floor. It lies behind what was written then: RocksDB
  /// removes what is strictly below its floor, and so also what was deleted at the floor itself.
  timestamp seen_from(std::int64_t revision) const {
    return timestamp{static_cast<std::uint64_t>(revision) * per_revision + per_revision - 1};
  }

  ~rocksdb_database() {
    // Compaction filters use the handles.
    if (db)
      rocksdb::CancelAllBackgroundWork(db.get(), /*wait=*/true);
    for (auto* family : families())
      if (family != unused_default)
        db->DestroyColumnFamilyHandle(family);
    if (unused_default)
      db->DestroyColumnFamilyHandle(unused_default);
    if (db)
      db->Close().PermitUncheckedError();
  }
};

} // namespace troupe::storage
