#include "storage/engine/rocksdb_blobs.hpp"

#include "storage/engine/rocksdb_database.hpp"

#include <algorithm>
#include <utility>

namespace troupe::storage {

void check_blob_files(const rocksdb_database& database) {
  for (auto* family : database.version_families())
    for (const auto& file : blob_listing::of(database, family).files) {
      const auto path = database.directory / std::filesystem::path{file.blob_file_name}.filename();
      if (std::error_code missing; std::filesystem::file_size(path, missing) == file.blob_file_size)
        continue;
      // A compaction may have deleted it meanwhile.
      if (std::ranges::contains(blob_listing::of(database, family).files, file.blob_file_number,
                                &rocksdb::BlobMetaData::blob_file_number))
        throw storage_error{errc::data_damaged, "the database is corrupt: " + path.string()
                                                  + " is missing or has the wrong size"};
    }
}

blob_listing blob_listing::of(const rocksdb_database& database,
                              rocksdb::ColumnFamilyHandle* family) {
  rocksdb::ColumnFamilyMetaData metadata;
  database.db->GetColumnFamilyMetaData(family, &metadata);
  blob_listing result{.files = std::move(metadata.blob_files), .table_bytes = metadata.size};
  for (const auto& level : metadata.levels)
    for (const auto& file : level.files)
      if (file.oldest_blob_file_number != 0)
        result.tables.push_back(
          {file.name, level.level, file.size, file.oldest_blob_file_number, file.being_compacted});
  for (const auto& file : result.files) {
    result.bytes += file.total_blob_bytes;
    result.garbage_bytes += file.garbage_blob_bytes;
    if (file.garbage_blob_count > 0)
      result.last_with_garbage = file.blob_file_number;
  }
  return result;
}

bool blob_listing::is_fragmented() const {
  constexpr std::uint64_t free_files = 256;
  constexpr std::uint64_t bytes_per_further_file = std::uint64_t{4} << 20;
  return files.size() > free_files + ((bytes + table_bytes) / bytes_per_further_file);
}

std::uint64_t blob_listing::step_end(std::uint64_t last) const {
  // Each step may rewrite all of these tables.
  std::uint64_t rewritten_bytes = 0;
  for (const auto& each : tables)
    rewritten_bytes += each.oldest_blob_file <= last ? each.bytes : 0;
  const auto step_bytes = std::max(std::uint64_t{256} << 20, 4 * rewritten_bytes);
  std::uint64_t moved_bytes = 0;
  for (const auto& file : files) {
    moved_bytes += file.total_blob_bytes - file.garbage_blob_bytes;
    if (moved_bytes >= step_bytes)
      return std::min(last, file.blob_file_number);
  }
  return last;
}

double blob_listing::cutoff(std::uint64_t last) const {
  const auto count =
    std::ranges::count_if(files, [&](const auto& file) { return file.blob_file_number <= last; });
  // RocksDB rounds down.
  return std::min(1.0, (static_cast<double>(count) + 0.5) / static_cast<double>(files.size()));
}

} // namespace troupe::storage
