#include "storage/engine/rocksdb_engine.hpp"

#include "messages/ensure.hpp"
#include "storage/checkpoint/state_files.hpp"
#include "storage/engine/read_error.hpp"
#include "storage/engine/rocksdb_blobs.hpp"
#include "storage/engine/rocksdb_compactor.hpp"
#include "storage/engine/rocksdb_database.hpp"
#include "storage/engine/rocksdb_file_checksum.hpp"
#include "storage/engine/rocksdb_logger.hpp"
#include "storage/engine/rocksdb_migration.hpp"
#include "storage/engine/rocksdb_options.hpp"
#include "storage/engine/rocksdb_read_retries.hpp"
#include "storage/engine/rocksdb_unsynced_options.hpp"
#include "storage/engine/rocksdb_value_filters.hpp"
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
  explicit batch(rocksdb_database& db) : db_(db) {}

  void put_version(std::string_view key, std::int64_t at, std::string_view value) override {
    ensure(!key.empty() && at > 0, "a version has a key and a revision");
    if (const auto place =
          db_.separates_values || begins_separating ? place_of(value) : value_place::data;
        place != value_place::data) {
      const auto revision = static_cast<std::uint64_t>(at);
      db_.put_value(changes, place, key, revision, value);
      value_reference::to(value, place, revision).encode(reference_);
      value = reference_;
    }
    check(
      changes.Put(db_.handle(family::data), slice(key), db_.written_at(at).slice(), slice(value)),
      "build a write batch");
    has_versions = true;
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
    if (where == family::meta && key == format_key)
      begins_separating = value == std::to_string(separate_values_format);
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
    begins_separating = false;
  }

  bool empty() const override {
    return changes.Count() == 0;
  }

  std::size_t bytes() const override {
    return changes.GetDataSize();
  }

  rocksdb::WriteBatch changes;
  bool has_versions = false;
  /// It raises the store to format 5.
  bool begins_separating = false;

private:
  rocksdb_database& db_;
  std::string reference_;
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
  for (std::size_t i = 0; i < all_family_count; ++i)
    known.insert(family_name(i));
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

/// The flushed entries of a family, and about their uncompressed size.
version_totals stored_in(const rocksdb_database& database, rocksdb::ColumnFamilyHandle* family) {
  // Appended to each key in a file: a timestamp or revision, and the sequence number with the type.
  constexpr std::uint64_t key_suffix_bytes = 16;
  rocksdb::TablePropertiesCollection tables;
  check(database.db->GetPropertiesOfAllTables(family, &tables),
        "read table properties in " + database.directory.string());
  version_totals totals;
  for (const auto& [path, table] : tables)
    totals += {table->num_entries,
               table->raw_key_size + table->raw_value_size
                 - std::min(table->raw_key_size, table->num_entries * key_suffix_bytes)};
  // RocksDB records only the compressed size of blobs.
  for (const auto& file : blob_listing::of(database, family).files)
    totals.bytes += std::max(file.total_blob_bytes, file.total_blob_count * min_blob_bytes);
  return totals;
}

} // namespace

bool has_table_files(const std::filesystem::path& directory) {
  return has_store_file(directory, ".sst") || has_store_file(directory, ".blob");
}

rocksdb_engine::rocksdb_engine(const std::filesystem::path& directory, rocksdb_options options)
    : db_(std::make_unique<rocksdb_database>()) {
  const bool writes = options.access == store_access::write;
  if (writes)
    prepare_directory(directory);
  const auto present = check_families(directory);
  db_->directory = directory;
  auto files = rocksdb::FileSystem::Default();
  if (options.retries_reads)
    files = std::make_shared<rocksdb_read_retries>(files);
  db_->env =
    make_guarded_env(directory.string(), std::make_shared<rocksdb_unsynced_options>(files));
  // Some of RocksDB's errors name no file.
  if (auto& report = options.listener.on_background_error)
    report = [report, directory](const storage_error& failure) {
      report({failure.code(), directory.string() + ": " + failure.what()});
    };
  db_->cache = rocksdb::NewLRUCache(options.memory_bytes);
  rocksdb::DB* db = nullptr;
  std::vector<rocksdb::ColumnFamilyHandle*> handles;
  auto descriptors = family_descriptors(options, db_->cache);
  descriptors[1 + index(family::data)].options.compaction_filter_factory =
    make_copied_value_filter(*db_);
  for (auto& each : std::span{descriptors}.subspan(1 + family_count))
    each.options.compaction_filter_factory = make_obsolete_value_filter(*db_);
  auto database =
    database_options(options, db_->cache, db_->failures, [gate = db_->gate] { gate->open(); });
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
  if (options.adjust)
    options.adjust(database, descriptors);
  db_->value_families.assign_range(std::span{descriptors}.subspan(1 + family_count));
  if (!std::ranges::contains(present, db_->value_families.front().name))
    descriptors.resize(1 + family_count);
  check(writes ? rocksdb::DB::Open(database, directory.string(), descriptors, &handles, &db)
               : open_read_only(database, directory.string(), descriptors, present, handles, db),
        "open the database in " + directory.string());
  db_->db.reset(db);
  db_->unused_default = handles.front();
  std::ranges::copy(std::span{handles}.subspan(1), db_->handles.begin());
  db_->open_families = handles.size() - 1;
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
  std::string format;
  db_->separates_values = latest_->get(family::meta, format_key, format)
                          && format == std::to_string(separate_values_format);
  migration_ = std::make_unique<rocksdb_migration>(*db_, latest_->heads());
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
  auto& wanted = static_cast<batch&>(changes);
  db_->write_locked(wanted.changes, wanted.has_versions);
  if (wanted.begins_separating)
    db_->separates_values = true;
}

const read_view& rocksdb_engine::latest() const {
  return *latest_;
}

std::unique_ptr<read_view> rocksdb_engine::snapshot() const {
  return std::make_unique<rocksdb_view>(*db_, db_->db->GetSnapshot());
}

void rocksdb_engine::flush() {
  rocksdb_compactor compactor{*db_};
  compactor.flush();
  try {
    for (auto* family : db_->version_families())
      if (const auto blobs = blob_listing::of(*db_, family); blobs.is_fragmented())
        compactor.collect_blobs(family, blobs.files.back().blob_file_number);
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

void rocksdb_engine::compact(bool data_too) {
  rocksdb_compactor{*db_}.compact(data_too);
  clean_cache();
}

void rocksdb_engine::compact_keys(std::string_view begin, std::string_view end) {
  const auto first = slice(begin);
  const auto last = slice(end);
  for (auto* family : db_->version_families())
    rocksdb_compactor{*db_}.rewrite_all(family, &first, &last);
}

std::optional<double> rocksdb_engine::migrate() {
  return migration_->step();
}

void rocksdb_engine::checkpoint(const std::filesystem::path& directory) {
  rocksdb::Checkpoint* made = nullptr;
  check(rocksdb::Checkpoint::Create(db_->db.get(), &made), "create a checkpoint");
  const std::unique_ptr<rocksdb::Checkpoint> checkpoint{made};
  // Its own flush would choose the families as badly as that of CompactRange.
  rocksdb_compactor{*db_}.flush();
  constexpr auto no_flush = std::numeric_limits<std::uint64_t>::max();
  std::error_code reported_below;
  std::filesystem::create_directory(directory.parent_path(), reported_below);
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
    for (auto* handle : db_->families())
      total += value_of(handle, property);
    return total;
  };
  engine_sizes sizes;
  std::uint64_t separate_bytes = 0;
  for (std::size_t i = 0; auto* handle : db_->families()) {
    // Excludes replaced files that a reader still has open.
    const auto bytes = value_of(handle, rocksdb::DB::Properties::kLiveSstFilesSize)
                       + value_of(handle, rocksdb::DB::Properties::kLiveBlobFileSize);
    (i < family_count ? sizes.on_disk_by_family[i] : separate_bytes) += bytes;
    // RocksDB takes overlapping files for replaced, but no version in `values` replaces another.
    sizes.live += i++ == index(value_place::block)
                    ? bytes
                    : value_of(handle, rocksdb::DB::Properties::kEstimateLiveDataSize);
  }
  // A migration's copies do not count, so that it cannot exhaust the quota.
  const auto copied_bytes = migration_ ? migration_->copied_bytes() : 0;
  auto& data_bytes = sizes.on_disk_by_family[index(family::data)];
  data_bytes += separate_bytes - std::min({separate_bytes, data_bytes, copied_bytes});
  sizes.on_disk = std::ranges::fold_left(sizes.on_disk_by_family, std::uint64_t{0}, std::plus{});
  sizes.live = std::min(sizes.on_disk, sizes.live);
  // RocksDB counts the Bloom filter and whole arena blocks, 1.6 MB after the first write, which
  // would fill a small quota. Our own count misses automatic flushes. Both are upper bounds.
  constexpr std::uint64_t empty_memtable_bytes = 2048;
  sizes.unflushed = std::min(sum(rocksdb::DB::Properties::kCurSizeAllMemTables),
                             empty_memtable_bytes + db_->written_bytes);
  // One byte stays, so that the periodic flush saves the migration's progress.
  sizes.unflushed -= std::min(std::max<std::uint64_t>(sizes.unflushed, 1) - 1, copied_bytes);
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
  if (migration_ && db_->separates_values)
    result.migration_left = 1 - migration_->progress();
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
  for (auto* family : db_->version_families())
    for (const auto& blobs : blob_listing::of(*db_, family).files)
      result.push_back(
        {path_of(blobs.blob_file_name), blobs.blob_file_size,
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
  version_totals totals;
  for (auto* each : db_->version_families()) {
    const auto stored = stored_in(*db_, each);
    totals += {each == db_->handle(family::data) ? stored.count : 0, stored.bytes};
  }
  return totals;
}

std::uint64_t rocksdb_engine::stored_bytes(std::string_view begin, std::string_view end) const {
  double bytes = 0;
  for (auto* each : db_->version_families())
    bytes += db_->share_of(each, begin, end) * static_cast<double>(stored_in(*db_, each).bytes);
  return static_cast<std::uint64_t>(bytes);
}

version_totals rocksdb_engine::live_versions(std::int64_t at) const {
  version_totals totals;
  const auto add = [&](std::string_view key, std::string_view record) {
    totals += {1, key.size() + record.size()};
    if (const auto reference = value_reference::decode(record))
      totals.bytes += key.size() + reference->head.size() + reference->value_bytes;
    return !db_->cancel_compactions;
  };
  latest_->heads().visit_uncached({}, std::nullopt, at, add);
  return totals;
}

} // namespace troupe::storage
