#pragma once

#include "storage/engine/engine.hpp"
#include "storage/fs/stored_file.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace rocksdb {
struct ColumnFamilyDescriptor;
struct DBOptions;
} // namespace rocksdb

namespace troupe::storage {

struct rocksdb_database;
class rocksdb_migration;
class rocksdb_view;

enum class store_access : std::uint8_t {
  write,
  /// Changes no file and takes no lock. Only reads may be called.
  read,
  /// As `read`, and the store opens although table or blob files are missing or damaged.
  salvage,
};

struct rocksdb_options {
  /// For block cache and write buffers together; index and filter blocks are in the cache.
  std::size_t memory_bytes = std::size_t{256} << 20;
  /// Write buffers of all families beyond which the engine flushes by itself; counts as half of
  /// `memory_bytes` at most. Those that wait for their flush come on top.
  std::size_t write_buffer_bytes = std::size_t{64} << 20;
  /// Threads for flushes and compactions.
  int background_jobs = 2;
  engine_listener listener;
  /// Uses RocksDB's own memtable instead of the one in rocksdb_memtable.hpp.
  bool skiplist_memtable = false;
  store_access access = store_access::write;
  /// A read that the disk fails is repeated for 1.5 s.
  bool retries_reads = false;
  /// The size at which RocksDB starts a new MANIFEST.
  std::uint64_t manifest_bytes = std::uint64_t{4} << 20;
  /// Throttles flushes and compactions while writes are running. A bulk load is faster without.
  bool yields_to_writes = true;
  /// For tests: changes RocksDB's options just before the database opens.
  std::function<void(rocksdb::DBOptions&, std::vector<rocksdb::ColumnFamilyDescriptor>&)> adjust;
};

/// Returns whether RocksDB has ever flushed to this directory: it has a table or a blob file.
bool has_table_files(const std::filesystem::path& directory);

/// RocksDB's write throttling and memory use at one moment.
struct rocksdb_statistics {
  write_stall::condition_type stall = write_stall::none;
  /// The time that writes have waited in stalls. A write is counted when its wait ends.
  std::chrono::microseconds stall_time{0};
  /// Block cache and memtables together.
  std::uint64_t memory_bytes = 0;
  /// The share of `engine::migrate` that is left.
  double migration_left = 0;
};

/// The engine on RocksDB, without its write-ahead log: `data` uses user-defined timestamps.
class rocksdb_engine final : public engine {
public:
  /// Opens the store in `directory`, or makes it, with mode 0700.
  /// @throws storage_error data_locked, data_foreign (the directory holds something else),
  /// data_newer, data_damaged, disk_full, io_error.
  rocksdb_engine(const std::filesystem::path& directory, rocksdb_options options);

  /// Stops a running `compact`, flushes and closes. Views must have ended.
  ~rocksdb_engine() override;

  rocksdb_engine(const rocksdb_engine&) = delete;
  rocksdb_engine& operator=(const rocksdb_engine&) = delete;

  std::unique_ptr<write_batch> make_batch() const override;
  void write(write_batch& batch) override;
  const read_view& latest() const override;
  std::unique_ptr<read_view> snapshot() const override;
  void flush() override;
  std::optional<std::string> durable(std::string_view meta_key) const override;
  void raise_floor(std::int64_t at) override;
  std::int64_t floor() const override;
  void compact(bool data_too) override;
  void compact_keys(std::string_view begin, std::string_view end) override;
  std::optional<double> migrate() override;
  void cancel_compactions() override;
  void checkpoint(const std::filesystem::path& directory) override;
  std::optional<std::string> read_checkpoint(const std::filesystem::path& directory,
                                             std::string_view meta_key) const override;
  engine_sizes sizes() const override;
  version_totals stored_versions() const override;
  std::uint64_t stored_bytes(std::string_view begin, std::string_view end) const override;
  version_totals live_versions(std::int64_t at) const override;

  /// Thread-safe, and does not wait for a stalled write.
  rocksdb_statistics statistics() const;

  /// The manifest, and the table and blob files that it lists now. Thread-safe.
  std::vector<stored_file> stored_files() const;

  /// Returns the latest sign of damage since the last call: the error of a read or a compaction,
  /// or one from `note_damage`. Both are thread-safe.
  std::optional<std::string> take_damage();
  void note_damage(const storage_error& failure);

private:
  class batch;

  void clean_cache();

  std::unique_ptr<rocksdb_database> db_;
  std::unique_ptr<rocksdb_view> latest_;
  /// Null unless the store is open for writing.
  std::unique_ptr<rocksdb_migration> migration_;
};

} // namespace troupe::storage
