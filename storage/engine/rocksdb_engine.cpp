#include "storage/engine/rocksdb_engine.hpp"

#include "messages/ensure.hpp"
#include "storage/engine/read_error.hpp"
#include "storage/engine/rocksdb_blobs.hpp"
#include "storage/engine/rocksdb_database.hpp"
#include "storage/engine/rocksdb_file_checksum.hpp"
#include "storage/engine/rocksdb_logger.hpp"
#include "storage/engine/rocksdb_options.hpp"
#include "storage/engine/rocksdb_view.hpp"

#include <algorithm>
#include <cstdint>
#include <limits>
#include <map>
#include <mutex>
#include <rocksdb/table_properties.h>
#include <rocksdb/utilities/checkpoint.h>
#include <rocksdb/write_batch.h>
#include <set>
#include <utility>

// Since RocksDB 8, <rocksdb/cache.h> only declares rocksdb::Cache.
#if __has_include(<rocksdb/advanced_cache.h>)
#include <rocksdb/advanced_cache.h>
#endif

namespace troupe::storage {

class rocksdb_engine::batch final : public write_batch {
public:
  explicit batch(const rocksdb_database& db) : db_(db) {}

  void put_version(std::string_view key, std::int64_t at, std::string_view value) override {
    ensure(!key.empty() && at > 0, "a version has a key and a revision");
    check(
      changes.Put(db_.handle(family::data), slice(key), db_.written_at(at).slice(), slice(value)),
      "build a write batch");
    has_versions = true;
    has_blobs = has_blobs || value.size() >= min_blob_bytes;
  }

  void erase_version(std::string_view key, std::int64_t at) override {
    ensure(!key.empty() && at > 0, "a version has a key and a revision");
    check(changes.Delete(db_.handle(family::data), slice(key), db_.written_at(at).slice()),
          "build a write batch");
    has_versions = true;
  }

  void put(family where, std::string_view key, std::string_view value) override {
    ensure(where != family::data && !key.empty(),
           "the column family is unversioned and the key is not empty");
    check(changes.Put(db_.handle(where), slice(key), slice(value)), "build a write batch");
  }

  void erase(family where, std::string_view key) override {
    ensure(where != family::data && !key.empty(),
           "the column family is unversioned and the key is not empty");
    check(changes.Delete(db_.handle(where), slice(key)), "build a write batch");
  }

  void erase_range(family where, std::string_view begin, std::string_view end) override {
    ensure(where == family::events, "ranges are erased in `events` alone");
    if (begin < end)
      check(changes.DeleteRange(db_.handle(where), slice(begin), slice(end)),
            "build a write batch");
  }

  void clear() override {
    changes.Clear();
    has_versions = false;
    has_blobs = false;
  }

  bool empty() const override {
    return changes.Count() == 0;
  }

  std::size_t bytes() const override {
    return changes.GetDataSize();
  }

  rocksdb::WriteBatch changes;
  bool has_versions = false;
  bool has_blobs = false;

private:
  const rocksdb_database& db_;
};

namespace {

/// Returns the column families in the manifest. Refuses a RocksDB database that is not ours, or
/// whose table files RocksDB would delete as unknown, before anything in it is touched.
std::vector<std::string> check_families(const std::filesystem::path& directory) {
  std::vector<std::string> present;
  const auto current = directory / "CURRENT";
  if (std::filesystem::exists(current))
    check(rocksdb::DB::ListColumnFamilies({}, directory.string(), &present),
          "read " + current.string() + " or the MANIFEST that it names");
  else if (has_table_files(directory))
    throw storage_error{errc::data_damaged, current.string() + " is missing"};
  std::set<std::string_view> known{rocksdb::kDefaultColumnFamilyName};
  for (std::size_t i = 0; i < family_count; ++i)
    known.insert(name(static_cast<family>(i)));
  for (const auto& family : present)
    if (!known.contains(family))
      throw storage_error{
        errc::data_foreign,
        directory.string() + " is a RocksDB database with the unknown column family " + family
          + "; use another --data-dir, or the newer release of Troupe that wrote it"};
  return present;
}

/// Opens the families that exist; an older store lacks some. Those get the empty default family.
rocksdb::Status open_read_only(const rocksdb::DBOptions& options, const std::string& directory,
                               const std::vector<rocksdb::ColumnFamilyDescriptor>& all,
                               const std::vector<std::string>& present,
                               std::vector<rocksdb::ColumnFamilyHandle*>& handles,
                               rocksdb::DB*& db) {
  const auto is_absent = [&](const auto& one) {
    return std::ranges::count(present, one.name) == 0;
  };
  if (is_absent(all[1 + index(family::data)]))
    return rocksdb::Status::Corruption("the MANIFEST is truncated");
  auto wanted = all;
  std::erase_if(wanted, is_absent);
  auto status = rocksdb::DB::OpenForReadOnly(options, directory, wanted, &handles, &db);
  for (auto one = all.begin(); status.ok() && one != all.end(); ++one)
    if (is_absent(*one))
      handles.insert(handles.begin() + (one - all.begin()), handles.front());
  return status;
}

std::int64_t read_floor(const rocksdb_database& database) {
  auto& db = *database.db;
  auto* data = database.handle(family::data);
  // GetFullHistoryTsLow aborts on a floor that was never set. Lowering is refused, so this only
  // sets.
  const auto lowest = timestamp{0}.slice().ToString();
  if (const auto status = db.IncreaseFullHistoryTsLow(data, lowest); !status.IsInvalidArgument())
    check(status, "initialize the compaction revision in " + database.directory.string());
  std::string bytes;
  check(db.GetFullHistoryTsLow(data, &bytes),
        "read the compaction revision in " + database.directory.string());
  std::uint64_t floor = 0;
  if (bytes.size() == sizeof floor)
    std::memcpy(&floor, bytes.data(), sizeof floor);
  return static_cast<std::int64_t>(floor / database.per_revision);
}

/// Numbers of the files of a family that begin up to `end`; of all if there is no end.
std::set<std::uint64_t> files(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family,
                              const rocksdb::Slice* end) {
  rocksdb::ColumnFamilyMetaData listing;
  db.GetColumnFamilyMetaData(family, &listing);
  std::set<std::uint64_t> numbers;
  for (const auto& level : listing.levels)
    for (const auto& file : level.files)
      if (end == nullptr || slice(file.smallestkey).compare(*end) <= 0)
        numbers.insert(file.file_number);
  return numbers;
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

} // namespace

bool has_table_files(const std::filesystem::path& directory) {
  std::error_code missing;
  return std::ranges::any_of(
    std::filesystem::directory_iterator{directory, missing}, [](const auto& file) {
      return file.path().extension() == ".sst" || file.path().extension() == ".blob";
    });
}

rocksdb_engine::rocksdb_engine(const std::filesystem::path& directory, rocksdb_options options)
    : db_(std::make_unique<rocksdb_database>()) {
  const bool writes = options.access == store_access::write;
  if (writes)
    prepare_directory(directory);
  const auto present = check_families(directory);
  db_->directory = directory;
  db_->env = make_guarded_env(options.retries_reads);
  // Some of RocksDB's errors name no file.
  if (auto& report = options.listener.on_background_error)
    report = [report, directory](const storage_error& failure) {
      report({failure.code(), directory.string() + ": " + failure.what()});
    };
  db_->cache = rocksdb::NewLRUCache(options.memory_bytes);
  rocksdb::DB* db = nullptr;
  std::vector<rocksdb::ColumnFamilyHandle*> handles;
  auto descriptors = family_descriptors(options, db_->cache);
  db_->blobs_enabled = has_blob_files(directory);
  descriptors[1 + index(family::data)].options.enable_blob_files = db_->blobs_enabled;
  auto database = database_options(options, db_->cache, db_->failures);
  database.env = db_->env.get();
  db_->write_buffers = database.write_buffer_manager;
  db_->pace = std::make_shared<rocksdb_pace>();
  db_->throttle = std::make_unique<rocksdb_write_throttle>(*db_, options.listener.on_write_stall);
  database.listeners.push_back(db_->gate);
  database.listeners.push_back(db_->cache_cleaner);
  database.listeners.push_back(db_->durable);
  database.listeners.push_back(db_->pace);
  database.rate_limiter = options.yields_to_writes ? db_->pace : nullptr;
  database.writable_file_max_buffer_size = rocksdb_pace::piece_bytes;
  check(writes ? rocksdb::DB::Open(database, directory.string(), descriptors, &handles, &db)
               : open_read_only(database, directory.string(), descriptors, present, handles, db),
        "open the database in " + directory.string());
  db_->db.reset(db);
  db_->unused_default = handles.front();
  db_->families.assign(handles.begin() + 1, handles.end());
  latest_ = std::make_unique<rocksdb_view>(*db_, nullptr);
  try {
    if (has_one_timestamp_per_revision(*latest_))
      db_->per_revision = 1;
  } catch (const read_error&) {
    if (options.access != store_access::salvage)
      throw;
  }
  if (options.access != store_access::salvage)
    check_blob_files(*db_);
  // It would write to a new store, or to one of format 1.
  if (std::string format; options.access == store_access::read
                          && latest_->get(family::meta, format_key, format) && format != "1")
    check_format(*this);
  if (!writes)
    return;
  db_->floor = read_floor(*db_);
  db_->cache_cleaner->add_files(sizes().on_disk);
  check_format(*this);
}

rocksdb_engine::~rocksdb_engine() {
  cancel_compactions();
}

void rocksdb_engine::cancel_compactions() {
  db_->cancel_compactions = true;
}

std::unique_ptr<write_batch> rocksdb_engine::make_batch() const {
  return std::make_unique<batch>(*db_);
}

void rocksdb_engine::write(write_batch& changes) {
  db_->throttle->admit(changes.bytes());
  const std::lock_guard writing{db_->gate->writing};
  write_locked(changes);
  if (static_cast<batch&>(changes).has_blobs && !db_->blobs_enabled)
    enable_blobs();
}

/// Takes a few fsyncs, so it waits for the first large value.
void rocksdb_engine::enable_blobs() {
  if (read_feature_level(*latest_) < blob_feature_level)
    return;
  check(db_->db->SetOptions(db_->handle(family::data), {{"enable_blob_files", "true"}}),
        "enable blob files in " + db_->directory.string());
  db_->blobs_enabled = true;
}

/// An atomic flush of RocksDB 7.8 skips the families with empty memtables. If a second flush of
/// fewer families is requested before the first has run, an assertion on the flush reason fails
/// (Debian's build has assertions). So a batch that may be the first in its memtables writes a
/// marker to every family. In `data` that is a deletion of the empty key, which no client can use.
/// @pre the gate's `writing` is held.
void rocksdb_engine::write_locked(write_batch& changes) {
  count_nothing();
  auto& wanted = static_cast<batch&>(changes);
  auto& all = wanted.changes;
  const bool needs_markers = std::exchange(db_->gate->may_be_empty, db_->gate->is_flushing)
                             || next_write_may_flush(*db_->write_buffers);
  if (needs_markers) {
    all.SetSavePoint();
    if (!wanted.has_versions)
      check(all.Delete(db_->handle(family::data), {}, timestamp{0}.slice()), "build a write batch");
    for (std::size_t i = 0; i < family_count; ++i)
      if (static_cast<family>(i) != family::data)
        check(all.Put(db_->families[i], slice(marker_key), {}), "build a write batch");
  }
  rocksdb::WriteOptions options;
  options.disableWAL = true;
  check(db_->db->Write(options, &all), "write to the database");
  constexpr std::uint64_t entry_overhead_bytes = 48;
  db_->written_bytes += all.GetDataSize() + (all.Count() * entry_overhead_bytes);
  if (needs_markers)
    check(all.RollbackToSavePoint(), "build a write batch");
}

const read_view& rocksdb_engine::latest() const {
  return *latest_;
}

std::unique_ptr<read_view> rocksdb_engine::snapshot() const {
  return std::make_unique<rocksdb_view>(*db_, db_->db->GetSnapshot());
}

void rocksdb_engine::flush() {
  flush_memtables();
  try {
    if (const auto blobs = blob_listing::of(*db_); blobs.is_fragmented())
      collect_blobs(blobs.files.back().blob_file_number);
  } catch (const storage_error& failure) {
    // The next flush tries again.
    if (failure.code() != errc::disk_full && failure.code() != errc::data_damaged)
      throw;
  }
  clean_cache();
}

void rocksdb_engine::clean_cache() {
  if (db_->cache_cleaner->take_due(sizes().on_disk, db_->cache->GetCapacity()))
    db_->cache->EraseUnRefEntries();
}

void rocksdb_engine::flush_memtables() {
  const rocksdb_pace::waiter waiter{*db_->pace};
  {
    const std::lock_guard flushing{db_->gate->flushing};
    {
      const std::lock_guard writing{db_->gate->writing};
      db_->gate->is_flushing = db_->gate->may_be_empty = true;
    }
    const auto flushed_bytes = db_->written_bytes.load();
    // All families in one call: alone, one would leave the others behind (atomic_flush or not).
    check(db_->db->Flush({}, db_->families), "flush the database in " + db_->directory.string());
    db_->gate->is_flushing = false;
    db_->written_bytes -= flushed_bytes;
    db_->durable->forget();
  }
  merge_small_l0_files();
}

/// RocksDB rewrites L0 and the level below once L0 has enough files, however small they are.
/// Flushes by time or for a compaction produce tiny files, so these are merged with each other
/// until they are worth the rewrite. Files of `events` do not overlap and need no such care.
///
/// While L0 has room, only files of similar size are merged, three or more at a time. When it is
/// about to be compacted, any two small files are.
void rocksdb_engine::merge_small_l0_files() {
  constexpr std::uint64_t max_bytes = std::uint64_t{16} << 20;
  constexpr std::uint64_t min_size_ratio = 16;
  constexpr std::uint64_t max_tier_ratio = 4;
  constexpr int min_tier_files = 3;
  for (auto* handle : db_->families) {
    if (handle == db_->handle(family::events))
      continue;
    rocksdb::ColumnFamilyMetaData listing;
    db_->db->GetColumnFamilyMetaData(handle, &listing);
    const auto& l0 = listing.levels.front();
    const auto below = std::find_if(listing.levels.begin() + 1, listing.levels.end(),
                                    [](const auto& level) { return level.size > 0; });
    const auto rewrite_bytes = l0.size + (below == listing.levels.end() ? 0 : below->size);
    const bool has_room = std::ssize(l0.files) + 1 < l0_compaction_files;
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
    options.compression = rocksdb::kNoCompression;
    // A conflict with another compaction is harmless, and I/O errors go to the listener.
    if (db_->db->CompactFiles(options, handle, names, 0).ok()
        && handle == db_->handle(family::data))
      db_->pace->merged_l0_files(names.size());
  }
}

std::optional<std::string> rocksdb_engine::durable(std::string_view meta_key) const {
  return db_->durable->get(meta_key, [&]() -> std::optional<std::string> {
    rocksdb::ReadOptions options;
    options.read_tier = rocksdb::kPersistedTier;
    std::string value;
    const auto status = db_->db->Get(options, db_->handle(family::meta), slice(meta_key), &value);
    if (status.IsNotFound())
      return std::nullopt;
    check(status, "read column family meta");
    return value;
  });
}

void rocksdb_engine::raise_floor(std::int64_t at) {
  if (at <= db_->floor)
    return;
  db_->floor = at;
  // RocksDB's readers look at its floor without a lock. It is a string of eight bytes in place,
  // which opening has set and this overwrites, and db_->floor decides in any case.
  const auto bytes = db_->seen_from(at).slice().ToString();
  const auto status = db_->db->IncreaseFullHistoryTsLow(db_->handle(family::data), bytes);
  // Also on a full disk: RocksDB takes no more flush after that.
  if (!status.ok())
    throw storage_error{errc::io_error, "cannot store the compaction revision in "
                                          + db_->directory.string() + ": " + status.ToString()};
}

std::int64_t rocksdb_engine::floor() const {
  return db_->floor;
}

/// RocksDB 7.8 does not keep the promise of atomic_flush in CompactRange: it looks which families
/// hold something unflushed and switches their write buffers only later (its issue 11148, mended in
/// 8.1). Of a batch on its way meanwhile only a part would be flushed. So none is, and there is
/// something to flush, that the gate may open as soon as it can.
void rocksdb_engine::close_gate() {
  std::unique_lock no_flush{db_->gate->flushing};
  std::unique_lock no_batch{db_->gate->writing};
  write_locked(*make_batch());
  db_->gate->may_be_empty = true;
  db_->gate->open_when_sealed(std::move(no_flush), std::move(no_batch));
}

/// @returns false if files were left out: an automatic compaction may move some as they are to a
/// last level that was empty when CompactRange looked. The next call finds them there.
/// @param blob_cutoff the share of the blob files, from the oldest, that is rewritten too.
bool rocksdb_engine::rewrite(family where, const rocksdb::Slice* end, double blob_cutoff) {
  rocksdb::CompactRangeOptions options;
  if (blob_cutoff > 0) {
    options.blob_garbage_collection_policy = rocksdb::BlobGarbageCollectionPolicy::kForce;
    options.blob_garbage_collection_age_cutoff = blob_cutoff;
  }
  // Beside the automatic compactions, never in their place.
  options.exclusive_manual_compaction = false;
  // The last level too: replaced versions may have arrived there while they were still readable.
  options.bottommost_level_compaction = rocksdb::BottommostLevelCompaction::kForceOptimized;
  options.canceled = &db_->cancel_compactions;
  // What is left to flush by then is next to nothing.
  options.allow_write_stall = true;
  if (constexpr std::uint64_t little_bytes = std::uint64_t{1} << 20;
      db_->written_bytes > little_bytes)
    flush_memtables();
  const auto before = files(*db_->db, db_->handle(where), end);
  close_gate();
  const auto status = db_->db->CompactRange(options, db_->handle(where), nullptr, end);
  db_->gate->open();
  if (status.IsIncomplete()) // cancelled
    return true;
  check(status, "compact the database in " + db_->directory.string());
  merge_small_l0_files();
  const auto after = files(*db_->db, db_->handle(where), end);
  return std::ranges::none_of(before, [&](auto number) { return after.contains(number); });
}

/// Moves the live blobs of the files up to this number into new files.
void rocksdb_engine::collect_blobs(std::uint64_t last_file) {
  std::uint64_t oldest = 0;
  // A step can miss a table file that an automatic compaction moves meanwhile.
  for (int misses = 0; misses < 2 && !db_->cancel_compactions;) {
    const auto blobs = blob_listing::of(*db_);
    const auto cutoff = blobs.next_cutoff(last_file);
    if (cutoff == 0)
      return;
    misses += oldest == blobs.files.front().blob_file_number ? 1 : 0;
    oldest = blobs.files.front().blob_file_number;
    rewrite(family::data, nullptr, cutoff);
  }
}

void rocksdb_engine::compact(bool data_too) {
  const rocksdb_pace::waiter waiter{*db_->pace};
  const auto run = [&](family where, const rocksdb::Slice* end) {
    if (!rewrite_if_small(*db_->db, db_->handle(where)) && !rewrite(where, end))
      rewrite(where, end);
  };
  std::string end;
  for (int shift = 56; shift >= 0; shift -= 8)
    end += static_cast<char>(db_->floor.load() >> shift);
  const rocksdb::Slice end_of_erased{end};
  flush_memtables();
  run(family::events, &end_of_erased);
  // Rewriting the table files first drops the blob files that are all garbage, without copying.
  if (data_too)
    run(family::data, nullptr);
  if (const auto blobs = blob_listing::of(*db_);
      data_too || blobs.garbage_bytes * 4 >= blobs.bytes + blobs.table_bytes)
    collect_blobs(blobs.last_with_garbage);
  for (const auto where : {family::lease, family::v2})
    if (data_too && has_garbage(where))
      run(where, nullptr);
  clean_cache();
}

/// Whether a plain family has flushed tombstones. Any key of `v2` counts, as it may be overwritten.
bool rocksdb_engine::has_garbage(family where) const {
  rocksdb::TablePropertiesCollection tables;
  check(db_->db->GetPropertiesOfAllTables(db_->handle(where), &tables),
        "read table properties in " + db_->directory.string());
  return std::ranges::any_of(tables, [&](const auto& file) {
    // One entry is the marker.
    return file.second->num_deletions > 0 || (where == family::v2 && file.second->num_entries > 1);
  });
}

void rocksdb_engine::checkpoint(const std::filesystem::path& directory) {
  rocksdb::Checkpoint* made = nullptr;
  check(rocksdb::Checkpoint::Create(db_->db.get(), &made), "create a checkpoint");
  const std::unique_ptr<rocksdb::Checkpoint> checkpoint{made};
  // Its own flush would choose the families as badly as that of CompactRange.
  flush_memtables();
  constexpr auto no_flush = std::numeric_limits<std::uint64_t>::max();
  check(checkpoint->CreateCheckpoint(directory.string(), no_flush),
        "create a checkpoint in " + directory.string());
  std::error_code no_modes;
  std::filesystem::permissions(directory, std::filesystem::perms::owner_all, no_modes);
}

std::optional<std::string> rocksdb_engine::read_checkpoint(const std::filesystem::path& directory,
                                                           std::string_view meta_key) const {
  rocksdb::DBOptions options;
  options.info_log = std::make_shared<rocksdb_logger>(nullptr);
  const std::vector<rocksdb::ColumnFamilyDescriptor> descriptors{
    {rocksdb::kDefaultColumnFamilyName, {}}, {std::string{name(family::meta)}, {}}};
  std::vector<rocksdb::ColumnFamilyHandle*> handles;
  rocksdb::DB* opened = nullptr;
  check(rocksdb::DB::OpenForReadOnly(options, directory.string(), descriptors, &handles, &opened),
        "open the database in " + directory.string());
  const std::unique_ptr<rocksdb::DB> db{opened};
  std::string value;
  const auto status = db->Get({}, handles.back(), slice(meta_key), &value);
  for (auto* handle : handles)
    db->DestroyColumnFamilyHandle(handle);
  if (status.IsNotFound())
    return std::nullopt;
  check(status, "read column family meta");
  return value;
}

engine_sizes rocksdb_engine::sizes() const {
  const auto value_of = [&](rocksdb::ColumnFamilyHandle* handle, const std::string& property) {
    std::uint64_t value = 0;
    return db_->db->GetIntProperty(handle, property, &value) ? value : 0;
  };
  const auto sum = [&](const std::string& property) {
    std::uint64_t total = 0;
    for (auto* handle : db_->families)
      total += value_of(handle, property);
    return total;
  };
  engine_sizes sizes;
  // Not of files that are replaced, and stay only until somebody has read them to their end.
  for (std::size_t i = 0; i < family_count; ++i) {
    auto* handle = db_->handle(static_cast<family>(i));
    sizes.on_disk_by_family[i] = value_of(handle, rocksdb::DB::Properties::kLiveSstFilesSize)
                                 + value_of(handle, rocksdb::DB::Properties::kLiveBlobFileSize);
    sizes.on_disk += sizes.on_disk_by_family[i];
  }
  sizes.live = std::min(sizes.on_disk, sum(rocksdb::DB::Properties::kEstimateLiveDataSize));
  // RocksDB counts the Bloom filter and whole arena blocks, 1.6 MB after the first write, which
  // would fill a small quota. Our own count misses automatic flushes. Both are upper bounds.
  constexpr std::uint64_t empty_memtable_bytes = 2048;
  sizes.unflushed = std::min(sum(rocksdb::DB::Properties::kCurSizeAllMemTables),
                             empty_memtable_bytes + db_->written_bytes);
  db_->db->GetIntProperty(db_->handle(family::data), rocksdb::DB::Properties::kEstimateNumKeys,
                          &sizes.versions);
  return sizes;
}

// The listener cannot provide the stall condition: RocksDB reports a stop only after the blocked
// write has returned, and the reports of different threads arrive in any order.
rocksdb_statistics rocksdb_engine::statistics() const {
  using properties = rocksdb::DB::Properties;
  const auto is_set = [&](const std::string& property) {
    std::uint64_t value = 0;
    return db_->db->GetIntProperty(property, &value) && value > 0;
  };
  rocksdb_statistics result;
  if (is_set(properties::kIsWriteStopped))
    result.stall = write_stall::stopped;
  else if (is_set(properties::kActualDelayedWriteRate)
           || rocksdb_backlog::of(*db_).time_for(1).count() > 0)
    result.stall = write_stall::delayed;
  std::map<std::string, std::string> totals;
  db_->db->GetMapProperty(properties::kDBStats, &totals);
  if (const auto found = totals.find("db.user_write_stall_micros"); found != totals.end())
    result.stall_time = std::chrono::microseconds{std::stoll(found->second)};
  result.stall_time += db_->throttle->slept();
  // The write buffer manager charges the memtables to the cache.
  result.memory_bytes = db_->cache->GetUsage();
  return result;
}

std::vector<stored_file> rocksdb_engine::stored_files() const {
  const auto path_of = [&](const std::filesystem::path& name) {
    return (db_->directory / name.filename()).string();
  };
  std::vector<stored_file> result;
  std::vector<std::string> names;
  std::uint64_t manifest_bytes = 0;
  check(db_->db->GetLiveFiles(names, &manifest_bytes, false), "list the database's files");
  for (const auto& name : names)
    if (name.starts_with("/MANIFEST-"))
      result.push_back({path_of(name), manifest_bytes});
  std::vector<rocksdb::LiveFileMetaData> tables;
  db_->db->GetLiveFilesMetaData(&tables);
  for (const auto& table : tables)
    result.push_back(
      {path_of(table.name), table.size,
       rocksdb_file_checksum::decode(table.file_checksum_func_name, table.file_checksum)});
  for (const auto& blobs : blob_listing::of(*db_).files)
    result.push_back({path_of(blobs.blob_file_name), blobs.blob_file_size,
                      rocksdb_file_checksum::decode(blobs.checksum_method, blobs.checksum_value)});
  return result;
}

std::optional<std::string> rocksdb_engine::take_damage() {
  return db_->failures->take();
}

void rocksdb_engine::note_damage(const storage_error& failure) {
  db_->failures->add(failure);
}

version_totals rocksdb_engine::stored_versions() const {
  // Appended to each key in a file: the timestamp, and the sequence number with the type.
  constexpr std::uint64_t key_suffix_bytes = 16;
  rocksdb::TablePropertiesCollection tables;
  check(db_->db->GetPropertiesOfAllTables(db_->handle(family::data), &tables),
        "read table properties in " + db_->directory.string());
  version_totals totals;
  for (const auto& [path, table] : tables)
    totals += {table->num_entries,
               table->raw_key_size - table->num_entries * key_suffix_bytes + table->raw_value_size};
  // RocksDB records only the compressed size of blobs.
  for (const auto& file : blob_listing::of(*db_).files)
    totals.bytes += std::max(file.total_blob_bytes, file.total_blob_count * min_blob_bytes);
  return totals;
}

version_totals rocksdb_engine::live_versions(std::int64_t at) const {
  version_totals totals;
  latest_->visit_uncached(at, [&](std::string_view key, std::string_view value) {
    totals += {1, key.size() + value.size()};
    return !db_->cancel_compactions;
  });
  return totals;
}

} // namespace troupe::storage
