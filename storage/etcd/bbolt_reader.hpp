#pragma once

#include "storage/etcd/bbolt_format.hpp"
#include "storage/fs/input_file.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::etcd {

/// Reads a bbolt database that has no nested buckets, and checks every page that it reads. Throws
/// storage_error: data_foreign for another kind of file, data_damaged, data_newer, io_error.
class bbolt_reader {
public:
  /// Iterates over the records of one bucket in key order. Holds one page per tree level, and one
  /// bit per page of the file. Must not outlive its reader.
  class cursor {
  public:
    /// Moves to the next record, which invalidates `key` and `value`. @returns false at the end.
    bool next();

    std::string_view key() const {
      return key_;
    }

    std::string_view value() const {
      return value_;
    }

    /// The size of the pages read so far.
    std::uint64_t bytes_read() const {
      return bytes_read_;
    }

  private:
    friend class bbolt_reader;
    using page_set = std::shared_ptr<std::vector<bool>>;

    /// A page with its overflow pages.
    struct node {
      bbolt::page_header header;
      std::uint64_t size = 0;
      /// A prefix of the node, extended on demand.
      std::string loaded;
      std::size_t next_element = 0;
    };

    /// @param bucket a `bucket_header` and its inline page, if any; empty: no records.
    /// @param flags what every leaf element must have.
    cursor(const bbolt_reader& reader, std::string_view bucket, std::uint32_t flags, page_set seen);

    void descend(std::uint64_t page);
    std::string_view slice(node& from, std::uint64_t offset, std::uint64_t bytes) const;
    void check_key(const node& in, std::string_view key) const;
    [[noreturn]] void fail(std::uint64_t page, const std::string& what) const;

    const bbolt_reader& reader_;
    const std::uint32_t flags_;
    const page_set seen_;
    /// From the root down.
    std::vector<node> path_;
    std::string key_;
    /// The last branch key: no later key may be smaller.
    std::string lower_bound_;
    std::string_view value_;
    std::uint64_t bytes_read_ = 0;
  };

  /// Returns whether the file has bbolt's magic number, in either byte order, in a meta page.
  static bool recognizes(const input_file& file);

  /// Reads the meta pages and the list of buckets.
  explicit bbolt_reader(const std::string& path);

  const input_file& file() const {
    return file_;
  }

  /// The size of the pages in use.
  std::uint64_t bytes() const {
    return meta_.pages * meta_.page_bytes;
  }

  /// Sorted.
  std::vector<std::string> bucket_names() const;

  /// A bucket that does not exist has no records.
  cursor open(std::string_view bucket) const;

  /// Calls `visit` for each bucket in name order. Unlike separate calls of `open`, this also
  /// detects a page that two buckets share.
  void visit_buckets(const std::function<void(std::string_view name, cursor&)>& visit) const;

private:
  const input_file file_;
  const bbolt::meta meta_;
  std::map<std::string, std::string, std::less<>> buckets_;
  /// The pages of the tree that lists the buckets.
  std::vector<bool> root_pages_;
};

} // namespace troupe::etcd
