#pragma once

#include "storage/engine/engine.hpp"

#include <cstdint>
#include <rocksdb/slice.h>

namespace troupe::storage {

struct rocksdb_database;

/// Runs the manual flushes and compactions of a database. Each call blocks until its work is done,
/// and may run beside writes.
class rocksdb_compactor {
public:
  explicit rocksdb_compactor(rocksdb_database& database) : db_(database) {}

  /// Flushes the memtables of all families atomically.
  void flush();

  /// See `engine::compact`.
  void compact(bool data_too);

  /// Moves the live blobs of the files up to this number into new files.
  void collect_blobs(std::uint64_t last_file);

private:
  void merge_small_l0_files();
  void close_gate();
  bool rewrite(family where, const rocksdb::Slice* end);
  bool has_garbage(family where) const;

  rocksdb_database& db_;
};

} // namespace troupe::storage
