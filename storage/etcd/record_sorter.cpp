#include "storage/etcd/record_sorter.hpp"

#include "storage/engine/rocksdb_logger.hpp"
#include "storage/engine/rocksdb_options.hpp"

#include <rocksdb/db.h>
#include <rocksdb/table.h>
#include <string>
#include <system_error>
#include <utility>

namespace troupe::etcd {

namespace {

/// Each flush writes one sorted run to L0, and the final scan merges the runs. RocksDB merges them
/// earlier only at this count, which bounds the number of open files.
constexpr int max_sorted_runs = 128;

rocksdb::Options sorter_options(std::size_t buffer_bytes) {
  rocksdb::BlockBasedTableOptions table;
  table.no_block_cache = true;
  // Large blocks keep the indexes, which stay in memory, small.
  table.block_size = std::size_t{64} << 10;
  rocksdb::Options options;
  options.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
  options.create_if_missing = true;
  options.write_buffer_size = buffer_bytes;
  options.compression = rocksdb::kLZ4Compression;
  options.level0_file_num_compaction_trigger = max_sorted_runs;
  options.level0_slowdown_writes_trigger = 2 * max_sorted_runs;
  options.level0_stop_writes_trigger = 2 * max_sorted_runs;
  options.soft_pending_compaction_bytes_limit = 0;
  options.hard_pending_compaction_bytes_limit = 0;
  options.max_open_files = 4 * max_sorted_runs;
  options.allow_fallocate = false;
  options.avoid_flush_during_shutdown = true;
  options.max_bgerror_resume_count = 0;
  options.stats_dump_period_sec = 0;
  options.stats_persist_period_sec = 0;
  options.info_log = std::make_shared<storage::rocksdb_logger>(nullptr);
  return options;
}

} // namespace

record_sorter::record_sorter(std::filesystem::path directory, std::size_t buffer_bytes)
    : directory_(std::move(directory)) {
  std::error_code ignored;
  std::filesystem::remove_all(directory_, ignored);
  storage::prepare_directory(directory_);
  auto options = sorter_options(buffer_bytes);
  options.error_if_exists = true;
  rocksdb::DB* opened = nullptr;
  const auto status = rocksdb::DB::Open(options, directory_.string(), &opened);
  db_.reset(opened);
  if (!status.ok())
    std::filesystem::remove_all(directory_, ignored);
  storage::check(status, "create the temporary database for sorting");
}

record_sorter::~record_sorter() {
  db_.reset();
  std::error_code ignored;
  std::filesystem::remove_all(directory_, ignored);
}

void record_sorter::add(std::string_view key, std::string_view value) {
  rocksdb::WriteOptions options;
  options.disableWAL = true;
  storage::check(db_->Put(options, key, value), "write the temporary database for sorting");
}

void record_sorter::visit(
  const std::function<void(std::string_view, std::string_view)>& show) const {
  rocksdb::ReadOptions options;
  // Without this, RocksDB 7.8 drops a read error at the start of a table file.
  options.ignore_range_deletions = true;
  const std::unique_ptr<rocksdb::Iterator> records{db_->NewIterator(options)};
  for (records->SeekToFirst(); records->Valid(); records->Next())
    show(records->key().ToStringView(), records->value().ToStringView());
  storage::check(records->status(), "read the temporary database for sorting");
}

} // namespace troupe::etcd
