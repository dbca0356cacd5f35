#include "storage/engine/rocksdb_compactor.hpp"

#include "storage/engine/rocksdb_blobs.hpp"
#include "storage/engine/rocksdb_database.hpp"
#include "storage/engine/rocksdb_options.hpp"

#include <algorithm>
#include <chrono>
#include <mutex>
#include <rocksdb/table_properties.h>
#include <rocksdb/write_batch.h>
#include <set>
#include <string>
#include <thread>
#include <utility>
#include <vector>

namespace troupe::storage {

namespace {

/// Numbers of the files of a family that overlap a range.
std::set<std::uint64_t> files(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family,
                              const rocksdb::Slice* begin, const rocksdb::Slice* end) {
  rocksdb::ColumnFamilyMetaData listing;
  db.GetColumnFamilyMetaData(family, &listing);
  std::set<std::uint64_t> numbers;
  for (const auto& level : listing.levels)
    for (const auto& file : level.files)
      if ((end == nullptr || file.smallestkey <= text(*end))
          && (begin == nullptr || file.largestkey >= text(*begin)))
        numbers.insert(file.file_number);
  return numbers;
}

/// Waits for the compactions of a family that are running now.
void await_running_compactions(const rocksdb_database& database,
                               rocksdb::ColumnFamilyHandle* family) {
  const auto inputs = [&] {
    rocksdb::ColumnFamilyMetaData listing;
    database.db->GetColumnFamilyMetaData(family, &listing);
    std::set<std::uint64_t> numbers;
    for (const auto& level : listing.levels)
      for (const auto& file : level.files)
        if (file.being_compacted)
          numbers.insert(file.file_number);
    return numbers;
  };
  for (auto left = inputs(); !left.empty() && !database.cancel_compactions;) {
    std::this_thread::sleep_for(std::chrono::milliseconds{20});
    std::erase_if(left, [now = inputs()](auto number) { return !now.contains(number); });
  }
}

/// Rewrites a small family without the flush that CompactRange begins with, which takes nine
/// fsyncs. Returns false if it is large, or another compaction has some of its files.
bool rewrite_if_small(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family) {
  constexpr std::uint64_t max_bytes = std::uint64_t{2} << 20;
  rocksdb::ColumnFamilyMetaData listing;
  db.GetColumnFamilyMetaData(family, &listing);
  std::vector<std::string> names;
  for (const auto& level : listing.levels)
    for (const auto& file : level.files)
      names.push_back(file.name);
  rocksdb::CompactionOptions options;
  options.compression = rocksdb::kDisableCompressionOption; // that of the level
  return listing.size <= max_bytes
         && db.CompactFiles(options, family, names, listing.levels.back().level).ok();
}

/// Rewrites one table file that refers to the blob files up to number `last`, within its level.
/// Sleeps briefly instead if other compactions are in the way.
rocksdb::Status rewrite_one_table(const rocksdb_database& database,
                                  rocksdb::ColumnFamilyHandle* family, const blob_listing& blobs,
                                  std::uint64_t last) {
  rocksdb::CompactionOptions options;
  options.compression = rocksdb::kDisableCompressionOption; // that of the level
  options.output_file_size_limit = std::uint64_t{64} << 20;
  const auto table = std::ranges::find_if(blobs.tables, [&](const auto& each) {
    return each.oldest_blob_file <= last && !each.is_being_compacted;
  });
  if (table != blobs.tables.end()) {
    auto status = database.db->CompactFiles(options, family, {table->name}, table->level);
    if (!status.IsAborted() && !status.IsInvalidArgument())
      return status;
  }
  std::this_thread::sleep_for(std::chrono::milliseconds{20});
  return rocksdb::Status::OK();
}

/// Has all compactions of a family copy the live blobs in this share of the files, from the oldest.
/// Blocks writes for the two fsyncs of RocksDB's OPTIONS file.
rocksdb::Status set_blob_cutoff(const rocksdb_database& database,
                                rocksdb::ColumnFamilyHandle* family, double cutoff) {
  return database.db->SetOptions(family,
                                 {{"enable_blob_garbage_collection", cutoff > 0 ? "true" : "false"},
                                  {"blob_garbage_collection_age_cutoff", std::to_string(cutoff)}});
}

} // namespace

void rocksdb_compactor::flush() {
  const rocksdb_pace::waiter waiter{*db_.pace};
  {
    const std::lock_guard flushing{db_.gate->flushing};
    {
      const std::lock_guard writing{db_.gate->writing};
      db_.gate->is_flushing = db_.gate->may_be_empty = true;
    }
    const auto flushed_bytes = db_.written_bytes.load();
    // All families in one call: alone, one would leave the others behind (atomic_flush or not).
    check(db_.db->Flush({}, {std::from_range, db_.families()}),
          "flush the database in " + db_.directory.string());
    db_.gate->is_flushing = false;
    db_.written_bytes -= flushed_bytes;
    db_.durable->forget();
  }
  merge_small_l0_files();
}

/// RocksDB rewrites L0 and the level below once L0 has enough files, however small they are.
/// Flushes by time or for a compaction produce tiny files, so these are merged with each other
/// until they are worth the rewrite. Files of `events` do not overlap and need no such care.
///
/// While L0 has room, only files of similar size are merged, three or more at a time. When it is
/// about to be compacted, any two small files are.
void rocksdb_compactor::merge_small_l0_files() {
  constexpr std::uint64_t max_bytes = std::uint64_t{16} << 20;
  constexpr std::uint64_t min_size_ratio = 16;
  constexpr std::uint64_t max_tier_ratio = 4;
  constexpr int min_tier_files = 3;
  for (auto* handle : db_.families()) {
    if (handle == db_.handle(family::events))
      continue;
    rocksdb::ColumnFamilyMetaData listing;
    db_.db->GetColumnFamilyMetaData(handle, &listing);
    const auto& l0 = listing.levels.front();
    const auto below = std::find_if(listing.levels.begin() + 1, listing.levels.end(),
                                    [](const auto& level) { return level.size > 0; });
    const auto rewrite_bytes = l0.size + (below == listing.levels.end() ? 0 : below->size);
    const bool has_room =
      std::ssize(l0.files) + 1 < db_.db->GetOptions(handle).level0_file_num_compaction_trigger;
    std::vector<std::string> names;
    std::uint64_t bytes = 0;
    for (const auto& file : l0.files) { // the newest first
      if (names.size() >= (has_room ? 1 : 2) && file.size > max_tier_ratio * bytes)
        break;
      bytes += file.size;
      if (bytes > std::min(max_bytes, rewrite_bytes / min_size_ratio))
        break;
      names.push_back(file.name);
    }
    if (std::ssize(names) < (has_room ? min_tier_files : 2))
      continue;
    rocksdb::CompactionOptions options;
    options.compression = rocksdb::kDisableCompressionOption; // that of the level
    // A conflict with another compaction is harmless, and I/O errors go to the listener.
    if (db_.db->CompactFiles(options, handle, names, 0).ok() && handle == db_.handle(family::data))
      db_.pace->merged_l0_files(names.size());
  }
}

/// RocksDB 7.8 does not keep the promise of atomic_flush in CompactRange: it looks which families
/// hold something unflushed and switches their write buffers only later (its issue 11148, mended in
/// 8.1). Of a batch on its way meanwhile only a part would be flushed. So none is, and there is
/// something to flush, that the gate may open as soon as it can.
void rocksdb_compactor::close_gate() {
  std::unique_lock no_flush{db_.gate->flushing};
  std::unique_lock no_batch{db_.gate->writing};
  rocksdb::WriteBatch empty;
  db_.write_locked(empty, false);
  db_.gate->may_be_empty = true;
  db_.gate->open_when_sealed(std::move(no_flush), std::move(no_batch));
}

/// @returns false if files were left out: an automatic compaction may move some as they are to a
/// last level that was empty when CompactRange looked. The next call finds them there.
bool rocksdb_compactor::rewrite(family_handle where, const rocksdb::Slice* begin,
                                const rocksdb::Slice* end) {
  rocksdb::CompactRangeOptions options;
  // Beside the automatic compactions, never in their place.
  options.exclusive_manual_compaction = false;
  // The last level too: replaced versions may have arrived there while they were still readable.
  options.bottommost_level_compaction = rocksdb::BottommostLevelCompaction::kForceOptimized;
  options.canceled = &db_.cancel_compactions;
  // What is left to flush by then is next to nothing.
  options.allow_write_stall = true;
  if (constexpr std::uint64_t little_bytes = std::uint64_t{1} << 20;
      db_.written_bytes > little_bytes)
    flush();
  const auto before = files(*db_.db, where, begin, end);
  close_gate();
  const auto status = db_.db->CompactRange(options, where, begin, end);
  db_.gate->open();
  if (status.IsIncomplete()) // cancelled
    return true;
  check(status, "compact the database in " + db_.directory.string());
  merge_small_l0_files();
  const auto after = files(*db_.db, where, begin, end);
  return std::ranges::none_of(before, [&](auto number) { return after.contains(number); });
}

void rocksdb_compactor::rewrite_all(family_handle where, const rocksdb::Slice* begin,
                                    const rocksdb::Slice* end) {
  const rocksdb_pace::waiter waiter{*db_.pace};
  if (rewrite_if_small(*db_.db, where))
    return;
  // CompactRange skips the files that other compactions write to the last level meanwhile. So those
  // must drop the same versions, which one that began earlier does not.
  db_.rewritten_family = where;
  await_running_compactions(db_, where);
  if (!rewrite(where, begin, end))
    rewrite(where, begin, end);
  db_.rewritten_family = nullptr;
}

// CompactRange would rewrite all tables, and miss those that an automatic compaction rewrites
// first.
void rocksdb_compactor::collect_blobs(family_handle where, std::uint64_t last_file) {
  const std::lock_guard collecting{db_.collecting_blobs};
  rocksdb::Status status;
  std::uint64_t step_end = 0;
  double cutoff = 0;
  while (status.ok() && !db_.cancel_compactions) {
    const auto blobs = blob_listing::of(db_, where);
    if (blobs.files.empty() || blobs.files.front().blob_file_number > last_file)
      break;
    const bool begins_step = blobs.files.front().blob_file_number > step_end;
    if (begins_step)
      step_end = blobs.step_end(last_file);
    // The cutoff is a share of the files, so it falls short when newer files are deleted.
    if (begins_step || cutoff < blobs.cutoff(step_end)) {
      cutoff = blobs.cutoff(step_end);
      status = set_blob_cutoff(db_, where, cutoff);
    } else {
      status = rewrite_one_table(db_, where, blobs, step_end);
    }
  }
  const auto reset = cutoff > 0 ? set_blob_cutoff(db_, where, 0) : status;
  check(status.ok() ? reset : status, "collect blob garbage in " + db_.directory.string());
}

void rocksdb_compactor::compact(bool data_too) {
  const rocksdb_pace::waiter waiter{*db_.pace};
  std::string end;
  for (int shift = 56; shift >= 0; shift -= 8)
    end += static_cast<char>(db_.floor.load() >> shift);
  const rocksdb::Slice end_of_erased{end};
  flush();
  rewrite_all(db_.handle(family::events), nullptr, &end_of_erased);
  for (auto* where : db_.version_families()) {
    // Rewriting the table files first drops the blob files that are all garbage, without copying.
    if (data_too)
      rewrite_all(where);
    if (const auto blobs = blob_listing::of(db_, where);
        data_too || blobs.garbage_bytes * 4 >= blobs.bytes + blobs.table_bytes)
      collect_blobs(where, blobs.last_with_garbage);
  }
  for (auto* where : {db_.handle(family::lease), db_.handle(family::v2)})
    if (data_too && has_garbage(where))
      rewrite_all(where);
}

/// Whether a plain family has flushed tombstones. Any key of `v2` counts, as it may be overwritten.
bool rocksdb_compactor::has_garbage(family_handle where) const {
  rocksdb::TablePropertiesCollection tables;
  check(db_.db->GetPropertiesOfAllTables(where, &tables),
        "read table properties in " + db_.directory.string());
  return std::ranges::any_of(tables, [&](const auto& file) {
    // One entry is the marker.
    return file.second->num_deletions > 0
           || (where == db_.handle(family::v2) && file.second->num_entries > 1);
  });
}

} // namespace troupe::storage
