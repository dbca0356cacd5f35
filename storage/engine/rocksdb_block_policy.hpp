#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <rocksdb/flush_block_policy.h>
#include <rocksdb/slice.h>

namespace troupe::storage {

/// Enlarges the blocks of a table file where its keys are long. Both levels of the index may hold
/// one whole key per block, so with 4 KiB keys in 4 KiB blocks they would triple the file.
class rocksdb_block_policy final : public rocksdb::FlushBlockBySizePolicyFactory {
public:
  /// @param max_entries ends a block early, so that reading a small value decompresses little.
  explicit rocksdb_block_policy(std::size_t max_entries = SIZE_MAX) : max_entries_(max_entries) {}

  rocksdb::FlushBlockPolicy*
  NewFlushBlockPolicy(const rocksdb::BlockBasedTableOptions& options,
                      const rocksdb::BlockBuilder& block) const override {
    return new policy{FlushBlockBySizePolicyFactory::NewFlushBlockPolicy(options, block),
                      max_entries_};
  }

private:
  class policy final : public rocksdb::FlushBlockPolicy {
  public:
    policy(FlushBlockPolicy* by_size, std::size_t max_entries)
        : by_size_(by_size), max_entries_(max_entries) {}

    /// Returns whether this entry starts a new block.
    bool Update(const rocksdb::Slice& key, const rocksdb::Slice& value) override {
      constexpr std::size_t min_block_bytes_per_key_byte = 16;
      constexpr std::size_t max_block_bytes = std::size_t{256} << 10;
      const bool is_full =
        bytes_ >= std::min(min_block_bytes_per_key_byte * key.size(), max_block_bytes)
        && (entries_ >= max_entries_ || by_size_->Update(key, value));
      entries_ = (is_full ? 0 : entries_) + 1;
      bytes_ = (is_full ? 0 : bytes_) + key.size() + value.size();
      return is_full;
    }

  private:
    std::unique_ptr<FlushBlockPolicy> by_size_;
    std::size_t max_entries_;
    std::size_t entries_ = 0;
    std::size_t bytes_ = 0;
  };

  std::size_t max_entries_;
};

} // namespace troupe::storage
