#include "storage/engine/rocksdb_blobs.hpp"

#include "storage/engine/rocksdb_database.hpp"

#include <algorithm>
#include <utility>

namespace troupe::storage {

bool has_blob_files(const std::filesystem::path& directory) {
  return std::ranges::any_of(std::filesystem::directory_iterator{directory},
                             [](const auto& file) { return file.path().extension() == ".blob"; });
}

void check_blob_files(const rocksdb_database& database) {
  for (const auto& file : blob_listing::of(database).files) {
    const auto path = database.directory / std::filesystem::path{file.blob_file_name}.filename();
    if (std::error_code missing; std::filesystem::file_size(path, missing) == file.blob_file_size)
      continue;
    // A compaction may have deleted it meanwhile.
    if (std::ranges::count(blob_listing::of(database).files, file.blob_file_number,
                           &rocksdb::BlobMetaData::blob_file_number)
        > 0)
      throw storage_error{errc::data_damaged, "the database is corrupt: " + path.string()
                                                + " is missing or has the wrong size"};
  }
}

blob_listing blob_listing::of(const rocksdb_database& database) {
  rocksdb::ColumnFamilyMetaData metadata;
  database.db->GetColumnFamilyMetaData(database.handle(family::data), &metadata);
  blob_listing result{.files = std::move(metadata.blob_files), .table_bytes = metadata.size};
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

double blob_listing::next_cutoff(std::uint64_t last) const {
  const auto step_bytes = std::max(std::uint64_t{1} << 30, 4 * table_bytes);
  std::uint64_t moved_bytes = 0;
  std::size_t count = 0;
  for (; count < files.size() && files[count].blob_file_number <= last && moved_bytes < step_bytes;
       ++count)
    moved_bytes += files[count].total_blob_bytes - files[count].garbage_blob_bytes;
  if (count == 0)
    return 0;
  // RocksDB rounds down.
  return std::min(1.0, (static_cast<double>(count) + 0.5) / static_cast<double>(files.size()));
}

} // namespace troupe::storage
