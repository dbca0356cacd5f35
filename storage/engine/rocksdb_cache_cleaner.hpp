#pragma once

#include <algorithm>
#include <cstdint>
#include <mutex>
#include <rocksdb/listener.h>

namespace troupe::storage {

/// Decides when to empty the block cache. RocksDB keeps the blocks and blobs of deleted files until
/// the cache is full, and cannot evict them by file. Reading the live ones again costs less than
/// the compactions that deleted the files did. Thread-safe.
class rocksdb_cache_cleaner final : public rocksdb::EventListener {
public:
  /// Adds files whose content can be in the cache.
  void add_files(std::uint64_t bytes) {
    const std::scoped_lock lock{mutex_};
    file_bytes_ += bytes;
  }

  /// Returns true if the caller must empty the cache: the files that were deleted since the last
  /// time amount to half of the live ones. A store that is larger than the cache may fill it
  /// anyway.
  bool take_due(std::uint64_t live_bytes, std::uint64_t cache_bytes) {
    constexpr std::uint64_t min_deleted_bytes = std::uint64_t{4} << 20;
    const std::scoped_lock lock{mutex_};
    if (live_bytes > cache_bytes
        || file_bytes_ < live_bytes + std::max(min_deleted_bytes, live_bytes / 2))
      return false;
    file_bytes_ = live_bytes;
    return true;
  }

  void OnTableFileCreated(const rocksdb::TableFileCreationInfo& info) override {
    add_files(info.status.ok() ? info.file_size : 0);
  }

  void OnBlobFileCreated(const rocksdb::BlobFileCreationInfo& info) override {
    add_files(info.status.ok() ? info.total_blob_bytes : 0);
  }

private:
  std::mutex mutex_;
  /// All files that have existed since the cache was last emptied.
  std::uint64_t file_bytes_ = 0;
};

} // namespace troupe::storage
