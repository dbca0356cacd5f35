#pragma once

#include "storage/engine/rocksdb_engine.hpp"

#include <array>
#include <atomic>
#include <cstdint>
#include <memory>
#include <random>
#include <rocksdb/env.h>
#include <vector>

namespace troupe::storage {

/// Faults that occur only deep inside RocksDB, to show that a test gets there.
enum class deep_bug : std::uint8_t {
  none,
  /// A rewrite of the last level drops some versions.
  last_level,
  /// Blob collection writes a damaged file.
  blob_collection
};

/// What RocksDB has done in the column family `data`.
struct rocksdb_counters {
  std::array<std::atomic<std::uint64_t>, 7> compactions_into_level{};
  std::atomic<std::uint64_t> blob_files_flushed = 0;
  /// Written by blob collection.
  std::atomic<std::uint64_t> blob_files_rewritten = 0;
  std::atomic<std::uint64_t> blob_files_deleted = 0;
  std::atomic<std::uint64_t> read_faults = 0;
};

/// Draws RocksDB's options, mostly so small that a few megabytes fill several levels. Outlives the
/// engines that use them.
class random_rocksdb {
public:
  random_rocksdb(rocksdb_counters& counters, deep_bug bug);
  ~random_rocksdb();

  rocksdb_options draw(std::mt19937_64& random);

  enum class threads : std::uint8_t { caller, all };

  /// Makes the `nth` next read of a table or blob file fail: with an I/O error if `nth` is odd,
  /// else with wrong bytes. 0 cancels that.
  void fail_read(int nth, threads where = threads::caller);

private:
  struct faults;
  class faulty_file;
  class faulty_files;

  rocksdb_counters& counters_;
  deep_bug bug_;
  std::unique_ptr<faults> faults_;
  std::vector<std::unique_ptr<rocksdb::Env>> environments_;
};

} // namespace troupe::storage
