#pragma once

#include <cstdint>
#include <rocksdb/db.h>
#include <rocksdb/slice.h>

namespace troupe::storage {

struct rocksdb_database;

/// Runs the manual flushes and compactions of a database. Each call blocks until its work is done,
/// and may run beside writes.
class rocksdb_compactor {
public:
  using family_handle = rocksdb::ColumnFamilyHandle*;

  explicit rocksdb_compactor(rocksdb_database& database) : db_(database) {}

  /// Flushes the memtables of all families atomically.
  void flush();

  /// See `engine::compact`.
  void compact(bool data_too);

  /// Rewrites the table files that have keys in a range. A null bound is no limit.
  void rewrite_all(family_handle where, const rocksdb::Slice* begin = nullptr,
                   const rocksdb::Slice* end = nullptr);

  /// Moves the live blobs of the files up to this number into new files.
  void collect_blobs(family_handle where, std::uint64_t last_file);

private:
  void merge_small_l0_files();
  void close_gate();
  bool rewrite(family_handle where, const rocksdb::Slice* begin, const rocksdb::Slice* end);
  bool has_garbage(family_handle where) const;

  rocksdb_database& db_;
};

} // namespace troupe::storage
