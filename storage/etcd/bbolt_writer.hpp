#pragma once

#include "storage/etcd/bbolt_format.hpp"
#include "storage/etcd/progress.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::etcd {

/// Writes an etcd snapshot file: a bbolt database, followed by its SHA-256. Builds each bucket's
/// B+tree from the leaves up, with one node per level in memory. Throws storage_error `disk_full`
/// or `io_error`.
class bbolt_writer {
public:
  static constexpr std::size_t page_bytes = 4096;

  /// @param descriptor an empty file that is open for reading and writing. Not closed or synced.
  /// @param path its name in errors.
  /// @param buckets all buckets of the database, also those that stay empty.
  bbolt_writer(int descriptor, std::string path, std::span<const std::string_view> buckets);

  /// Appends a record to a bucket. Records of different buckets may alternate.
  /// @pre `key` has 1 to bbolt::max_key_bytes bytes and is above the bucket's previous key.
  /// @pre `value` is below 2 GiB.
  void put(std::string_view bucket, std::string_view key, std::string_view value);

  /// Completes the file, and reads it once to compute the SHA-256. @returns the file's size.
  std::uint64_t finish(const progress_callback& on_progress = {});

  /// The CRC-32C of the keys and values that were put into a bucket.
  std::uint32_t checksum(std::string_view bucket) const;

private:
  struct element {
    std::string key;
    /// Only in a leaf.
    std::string value;
    /// Only in a branch.
    std::uint64_t child = 0;
  };

  /// The elements of one level that are not written yet.
  struct node {
    std::vector<element> elements;
    std::size_t content_bytes = 0;
  };

  struct tree {
    /// The leaf first.
    std::vector<node> levels = std::vector<node>(1);
    std::uint32_t leaf_flags = 0;
    std::uint32_t checksum = 0;
  };

  void add_record(tree& to, std::string_view key, std::string_view value);
  void add_child(tree& to, std::size_t level, element child);
  element write_node(tree& of, std::size_t level, std::size_t count);
  std::uint64_t finish_tree(tree& which);
  void write_meta_pages(std::uint64_t root);
  std::string hash_pages(const progress_callback& on_progress) const;
  void flush();
  void write_at(std::uint64_t offset, std::string_view bytes) const;

  const int descriptor_;
  const std::string path_;
  std::map<std::string, tree, std::less<>> buckets_;
  /// The number of pages so far, including the meta pages and those in `buffer_`.
  std::uint64_t pages_ = bbolt::first_data_page;
  /// The last pages, which are not in the file yet.
  std::string buffer_;
};

} // namespace troupe::etcd
