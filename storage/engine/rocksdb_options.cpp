#include "storage/engine/rocksdb_options.hpp"

#include "storage/engine/rocksdb_block_policy.hpp"
#include "storage/engine/rocksdb_comparator.hpp"
#include "storage/engine/rocksdb_database.hpp"
#include "storage/engine/rocksdb_file_checksum.hpp"
#include "storage/engine/rocksdb_logger.hpp"
#include "storage/engine/rocksdb_memtable.hpp"
#include "storage/engine/rocksdb_pace.hpp"
#include "storage/engine/rocksdb_write_throttle.hpp"
#include "storage/fs/descriptor_budget.hpp"
#include "storage/fs/error_numbers.hpp"

#include <algorithm>
#include <bit>
#include <cerrno>
#include <cstdint>
#include <mutex>
#include <rocksdb/cache.h>
#include <rocksdb/filter_policy.h>
#include <rocksdb/listener.h>
#include <rocksdb/slice_transform.h>
#include <rocksdb/table.h>
#include <rocksdb/utilities/table_properties_collectors.h>
#include <rocksdb/write_buffer_manager.h>
#include <set>
#include <string>
#include <system_error>
#include <utility>

namespace troupe::storage {

namespace {

/// Passes on what happens in the background. An error is final: without a log of its own the
/// database must not go on as if the lost flush had been one.
class forwarding_listener final : public rocksdb::EventListener {
public:
  forwarding_listener(engine_listener to, std::shared_ptr<const rocksdb_logger> log,
                      std::shared_ptr<rocksdb_failure_note> failures)
      : to_(std::move(to)), log_(std::move(log)), failures_(std::move(failures)) {}

  void OnBackgroundError(rocksdb::BackgroundErrorReason reason, rocksdb::Status* status) override {
    const bool compaction = reason == rocksdb::BackgroundErrorReason::kCompaction;
    if (status->ok() || status->IsShutdownInProgress())
      return;
    const auto failure =
      to_error(*status, compaction ? "compact the database" : "flush the database");
    failures_->add(failure);
    // Nothing is lost: its inputs are still there, and RocksDB tries again. But writes that wait
    // for it would wait for ever.
    if (compaction && (failure.code() == errc::disk_full || failure.code() == errc::data_damaged)
        && !stops_writes(failure))
      *status = rocksdb::Status::OK();
    else if (to_.on_background_error)
      to_.on_background_error(failure);
  }

  void OnFlushBegin(rocksdb::DB*, const rocksdb::FlushJobInfo&) override {
    if (to_.on_flush)
      to_.on_flush(true);
  }

  void OnFlushCompleted(rocksdb::DB*, const rocksdb::FlushJobInfo&) override {
    if (to_.on_flush)
      to_.on_flush(false);
  }

  void OnCompactionCompleted(rocksdb::DB*, const rocksdb::CompactionJobInfo& info) override {
    if (info.status.ok())
      stops_writes(std::nullopt);
  }

  void OnStallConditionsChanged(const rocksdb::WriteStallInfo& info) override {
    if (const auto cause = stuck_by(info); cause && to_.on_background_error)
      to_.on_background_error(
        {cause->code(), cause->what() + std::string{"; writes are stopped until it is compacted"}});
    if (!to_.on_write_stall)
      return;
    switch (info.condition.cur) {
    case rocksdb::WriteStallCondition::kDelayed:
      return to_.on_write_stall({write_stall::delayed, info.cf_name, log_->stall_cause()});
    case rocksdb::WriteStallCondition::kStopped:
      return to_.on_write_stall({write_stall::stopped, info.cf_name, log_->stall_cause()});
    case rocksdb::WriteStallCondition::kNormal:
      return to_.on_write_stall({write_stall::none, info.cf_name, {}});
    }
  }

private:
  /// @param failure of the last compaction. @returns whether writes are stopped because of it.
  bool stops_writes(std::optional<storage_error> failure) {
    const std::lock_guard lock{mutex_};
    compaction_failure_ = std::move(failure);
    return compaction_failure_ && !stopped_.empty();
  }

  std::optional<storage_error> stuck_by(const rocksdb::WriteStallInfo& info) {
    const std::lock_guard lock{mutex_};
    if (info.condition.cur == rocksdb::WriteStallCondition::kStopped)
      stopped_.insert(info.cf_name);
    else
      stopped_.erase(info.cf_name);
    return stopped_.empty() ? std::nullopt : compaction_failure_;
  }

  const engine_listener to_;
  const std::shared_ptr<const rocksdb_logger> log_;
  const std::shared_ptr<rocksdb_failure_note> failures_;
  std::mutex mutex_;
  std::optional<storage_error> compaction_failure_;
  /// Families whose writes wait for compactions or flushes.
  std::set<std::string> stopped_;
};

/// The number of L0 files at which RocksDB compacts them into the next level: its default of four,
/// and room for the small files that wait for their merge.
constexpr int l0_compaction_files = 7;

/// The unit in which a memtable of `data` allocates.
constexpr std::size_t data_block_bytes = std::size_t{256} << 10;

std::size_t write_buffer_bytes(const rocksdb_options& options) {
  return std::min(options.write_buffer_bytes, options.memory_bytes / 2);
}

rocksdb::ColumnFamilyOptions family_options(std::size_t position, const rocksdb_options& options,
                                            const std::shared_ptr<rocksdb::Cache>& cache) {
  const auto which = static_cast<family>(position);
  const bool has_versions = which == family::data || position >= family_count;
  rocksdb::BlockBasedTableOptions table;
  table.block_cache = cache;
  table.cache_index_and_filter_blocks = true;
  table.pin_l0_filter_and_index_blocks_in_cache = true;
  table.format_version = 5;
  table.flush_block_policy_factory = std::make_shared<rocksdb_block_policy>();
  rocksdb::ColumnFamilyOptions family;
  // The buffers of all families share one limit (the write buffer manager); this one only keeps a
  // single family from being cut earlier.
  family.write_buffer_size = write_buffer_bytes(options);
  // Sizes count whole blocks, so with blocks of 1 MiB an empty store would seem to take 8 MiB.
  family.arena_block_size = has_versions ? data_block_bytes : data_block_bytes / 8;
  // Memtables that wait for a flush are sealed when half full. Writes are delayed once they hold
  // `backlog_bytes`, and stopped before they outgrow `memory_bytes`.
  const auto backlog_bytes =
    std::min(write_buffer_bytes(options) * 5 / 2, options.memory_bytes / 8 * 5);
  family.max_write_buffer_number =
    2 + static_cast<int>(2 * backlog_bytes / write_buffer_bytes(options));
  if (which != family::events)
    family.level0_file_num_compaction_trigger = l0_compaction_files;
  // `rocksdb_write_throttle` replaces RocksDB's delays for L0 files.
  family.level0_stop_writes_trigger =
    rocksdb_backlog::l0_stop_files + (which == family::data ? 0 : rocksdb_backlog::l0_extra_files);
  family.level0_slowdown_writes_trigger = family.level0_stop_writes_trigger;
  family.level_compaction_dynamic_level_bytes = true;
  // L0 is rewritten soon. Below it, uncompressed history would fill a level, and push other keys
  // down to the next.
  family.compression_per_level = {rocksdb::kNoCompression, rocksdb::kLZ4Compression};
  // Keys of events only rise: their files move down as they are, but only between levels that
  // compress alike. The newest is rewritten with what is flushed, for all of these hold the marker.
  if (which == family::events) {
    family.compression_per_level = {rocksdb::kLZ4Compression};
    family.target_file_size_base = std::uint64_t{8} << 20;
  }
  family.periodic_compaction_seconds = 0;
  family.ttl = 0;
  // A scan steps over every tombstone, so a file with a long run of them is compacted at once.
  // That can rewrite the whole family, so the run grows with the memtables: 4,000 for 64 MiB.
  if (const auto scale = std::max<std::size_t>(write_buffer_bytes(options) >> 26, 1);
      which == family::lease || which == family::v2)
    family.table_properties_collector_factories.push_back(
      rocksdb::NewCompactOnDeletionCollectorFactory(/*sliding_window_size=*/4096 * scale,
                                                    /*deletion_trigger=*/4000 * scale));
  if (has_versions || which == family::v2)
    table.filter_policy.reset(rocksdb::NewBloomFilterPolicy(10));
  // The index takes up to 1 % of the data. Once it outgrows the cache, a miss reads one 4 KiB
  // partition instead of a file's whole index.
  if (has_versions)
    table.index_type = rocksdb::BlockBasedTableOptions::kTwoLevelIndexSearch;
  if (which == family::data) {
    family.comparator = versioned_comparator();
    // A put of a new key asks whether it is there: the filter spares the search of the write
    // buffer.
    family.memtable_prefix_bloom_size_ratio = 0.02;
    family.memtable_whole_key_filtering = true;
    // A read of an old revision steps over this many versions before and after the wanted one, and
    // then seeks. It must exceed the max_skippable_internal_keys of `visit_known`.
    family.max_sequential_skip_in_iterations = 5;
  }
  // `data` gets large versions only before format 5.
  if (which == family::data || position == index(value_place::blob)) {
    family.enable_blob_files = true;
    family.min_blob_size = min_blob_bytes;
    family.blob_compression_type = rocksdb::kLZ4Compression;
    family.blob_cache = cache;
  }
  if (position == index(value_place::block)) {
    table.block_size = value_block_bytes;
    table.flush_block_policy_factory = std::make_shared<rocksdb_block_policy>(/*max_entries=*/32);
    // The upper levels are rewritten often, and watchers read single versions from them. LZ4 does
    // both in under half the time.
    family.compression_per_level = {rocksdb::kLZ4Compression};
    family.bottommost_compression = rocksdb::kZSTD;
    family.bottommost_compression_opts.enabled = true;
    family.bottommost_compression_opts.level = 1;
    // These sizes are compressed, and a rewrite costs what it decompresses. A lookup skips files by
    // their filters, so more files in L0 cost less than more rewrites.
    family.level0_file_num_compaction_trigger = 2 * l0_compaction_files;
    family.target_file_size_base = std::uint64_t{16} << 20;
    // Each compaction of L0 rewrites the base level. If that takes until L0 is full again, the base
    // level never moves down, and grows without limit.
    family.max_bytes_for_level_base = 3 * family.write_buffer_size / 2;
    // Makes RocksDB use all its threads, so that `data` does not wait for a long rewrite here.
    family.soft_pending_compaction_bytes_limit = 0;
  }
  if (!options.skiplist_memtable)
    family.memtable_factory = make_memtable_factory(*family.comparator);
  family.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
  return family;
}

/// Only the text of a status has the operation and the errno.
errc disk_error_of(const rocksdb::Status& status) {
  const auto text = status.ToString();
  const auto says = [&](const std::string& part) { return text.find(part) != std::string::npos; };
  const auto has_errno = [&](int code) { return says(std::generic_category().message(code)); };
  const bool opens = says("for random read") || says("for sequentially reading");
  for (const auto& [number, meaning] : disk_errors)
    if (has_errno(number))
      return meaning_of(number, opens || says("While pread") || says("While reading"));
  return opens && has_errno(ENOENT) ? errc::data_damaged : errc::io_error;
}

} // namespace

rocksdb::DBOptions database_options(const rocksdb_options& options,
                                    const std::shared_ptr<rocksdb::Cache>& cache,
                                    std::shared_ptr<rocksdb_failure_note> failures,
                                    std::function<void()> on_log_line) {
  rocksdb::DBOptions db;
  db.create_if_missing = options.access == store_access::write;
  db.paranoid_checks = options.access != store_access::salvage;
  db.skip_stats_update_on_db_open = options.access != store_access::write;
  db.file_checksum_gen_factory = std::make_shared<rocksdb_file_checksum::factory>();
  db.create_missing_column_families = true;
  db.atomic_flush = true;
  // Only tools read that file, so a full disk must not fail a change of options.
  db.fail_if_options_file_error = false;
  // Nothing is ingested. This keeps compactions from zeroing timestamps, which would make blobs
  // unreadable for good: a blob's record has the original one, and every read compares the two.
  db.allow_ingest_behind = true;
  // RocksDB does not read ahead in blob files, so scans depend on the kernel for that.
  db.advise_random_on_open = false;
  db.write_buffer_manager =
    std::make_shared<rocksdb::WriteBufferManager>(write_buffer_bytes(options), cache);
  // Flushes have the priority of all others: where three other programs kept two processors busy,
  // they came so late with a lower one that puts waited for 8 s.
  db.max_background_jobs = options.background_jobs;
  db.max_open_files = static_cast<int>(descriptor_budget::of_process().store_files());
  // Each shard rounds its share up, so a low limit holds only with few of them.
  db.table_cache_numshardbits = std::bit_width(static_cast<unsigned>(db.max_open_files) / 32);
  // Each flush adds to it, and only a rollover or a restart drops what is obsolete.
  db.max_manifest_file_size = options.manifest_bytes;
  // Little by little, not in bursts that the synced writes of the raft log would have to wait for.
  db.bytes_per_sync = 1 << 20;
  db.strict_bytes_per_sync = true;
  // Else two system calls for each block, one of them for the pace.
  db.compaction_readahead_size = 4 * rocksdb_pace::piece_bytes;
  // A file system in memory clears all of a file then, and cannot rest meanwhile.
  db.allow_fallocate = false;
  // Where delays begin; RocksDB lowers it while compactions stay behind. Its own 16 MiB/s are so
  // little that the first delay lets a steady load queue up for seconds.
  db.delayed_write_rate = 64 << 20;
  // One thread writes: no need for the concurrent skip list.
  db.allow_concurrent_memtable_write = false;
  db.enable_write_thread_adaptive_yield = false;
  db.max_bgerror_resume_count = 0;
  db.stats_dump_period_sec = 0;
  db.stats_persist_period_sec = 0;
  db.info_log_level = rocksdb::InfoLogLevel::WARN_LEVEL;
  const auto log =
    std::make_shared<rocksdb_logger>(options.listener.on_warning, std::move(on_log_line));
  db.info_log = log;
  db.listeners.push_back(
    std::make_shared<forwarding_listener>(options.listener, log, std::move(failures)));
  return db;
}

std::vector<rocksdb::ColumnFamilyDescriptor>
family_descriptors(const rocksdb_options& options, const std::shared_ptr<rocksdb::Cache>& cache) {
  std::vector<rocksdb::ColumnFamilyDescriptor> list;
  // A RocksDB without Zstandard must fail when it opens, and not at the first large value.
  list.emplace_back(rocksdb::kDefaultColumnFamilyName, rocksdb::ColumnFamilyOptions{})
    .options.compression = rocksdb::kZSTD;
  for (std::size_t i = 0; i < all_family_count; ++i)
    list.emplace_back(std::string{family_name(i)}, family_options(i, options, cache));
  return list;
}

// A single memtable is full at less than one block below the common limit.
bool next_write_may_flush(const rocksdb::WriteBufferManager& buffers) {
  return buffers.ShouldFlush()
         || buffers.mutable_memtable_memory_usage() + data_block_bytes >= buffers.buffer_size();
}

void prepare_directory(const std::filesystem::path& directory) {
  namespace fs = std::filesystem;
  try {
    fs::create_directories(directory);
    std::error_code not_owned; // another user's, which this one may write to
    fs::permissions(directory, fs::perms::owner_all, not_owned);
  } catch (const fs::filesystem_error& error) {
    throw storage_error{meaning_of(error.code().value()), error.what()};
  }
}

storage_error to_error(const rocksdb::Status& status, std::string_view doing) {
  const auto text = "cannot " + std::string{doing} + ": " + status.ToString();
  if (status.IsNoSpace() || status.IsCompactionTooLarge())
    return {errc::disk_full, text};
  if (status.IsCorruption())
    return {errc::data_damaged, text};
  const auto code = status.IsIOError() ? disk_error_of(status) : errc::io_error;
  if (code == errc::io_error && status.IsIOError() && text.find("lock ") != std::string::npos)
    return {errc::data_locked, text + "; another process is using this data directory"};
  return {code, text};
}

void check(const rocksdb::Status& status, std::string_view doing) {
  if (!status.ok())
    throw to_error(status, doing);
}

} // namespace troupe::storage
