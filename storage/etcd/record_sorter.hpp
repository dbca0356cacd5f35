#pragma once

#include <cstddef>
#include <filesystem>
#include <functional>
#include <memory>
#include <string_view>

namespace rocksdb {

class DB; // NOLINT(readability-identifier-naming): RocksDB's name.

} // namespace rocksdb

namespace troupe::etcd {

/// Sorts more records than fit in memory, in a temporary RocksDB database. All functions throw
/// storage_error `disk_full` or `io_error`.
class record_sorter {
public:
  static constexpr std::size_t default_buffer_bytes = std::size_t{64} << 20;

  /// Creates `directory` with mode 0700, replacing an earlier one.
  /// @param buffer_bytes the size of one sorted run; two are in memory at most.
  explicit record_sorter(std::filesystem::path directory,
                         std::size_t buffer_bytes = default_buffer_bytes);

  /// Removes the directory.
  ~record_sorter();

  record_sorter(const record_sorter&) = delete;
  record_sorter& operator=(const record_sorter&) = delete;

  /// A key that is added twice keeps its last value.
  void add(std::string_view key, std::string_view value);

  /// Shows all records in ascending key order. The views are valid during the call.
  void visit(const std::function<void(std::string_view key, std::string_view value)>& show) const;

private:
  const std::filesystem::path directory_;
  std::unique_ptr<rocksdb::DB> db_;
};

} // namespace troupe::etcd
