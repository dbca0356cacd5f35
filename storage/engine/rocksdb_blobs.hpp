#pragma once

#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <rocksdb/db.h>
#include <rocksdb/metadata.h>
#include <string>
#include <vector>

// See "Blob files" in storage/format.md.

namespace troupe::storage {

struct rocksdb_database;

/// RocksDB checks only its table files when it opens.
/// @throws storage_error data_damaged if a blob file is missing or has the wrong size.
void check_blob_files(const rocksdb_database& database);

/// The blob files of a family at one moment. Garbage is what no table file refers to any more.
struct blob_listing {
  /// A table file that refers to blobs.
  struct table {
    std::string name;
    int level = 0;
    std::uint64_t bytes = 0;
    std::uint64_t oldest_blob_file = 0;
    bool is_being_compacted = false;
  };

  /// Oldest first.
  std::vector<rocksdb::BlobMetaData> files;
  std::uint64_t bytes = 0;
  std::uint64_t garbage_bytes = 0;
  std::vector<table> tables;
  /// The size of all table files of the family.
  std::uint64_t table_bytes = 0;
  /// The number of the newest file that has garbage, or 0.
  std::uint64_t last_with_garbage = 0;

  static blob_listing of(const rocksdb_database& database, rocksdb::ColumnFamilyHandle* family);

  /// Whether there are too many small files. Each periodic flush can add one.
  bool is_fragmented() const;

  /// The number of the last file in the next step of collecting the files up to number `last`. A
  /// step frees its files only at its end, so it is limited to bound the extra space.
  std::uint64_t step_end(std::uint64_t last) const;

  /// RocksDB's age cutoff that selects the files up to number `last`. @pre there is such a file.
  double cutoff(std::uint64_t last) const;
};

} // namespace troupe::storage
