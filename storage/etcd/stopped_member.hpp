#pragma once

#include "messages/ids.hpp"
#include "storage/fs/input_file.hpp"

#include <cstdint>
#include <string>

namespace troupe::etcd {

/// The data directory of a stopped etcd member whose database contains every write in its WAL.
/// Holds a shared lock on the database, so etcd cannot start on it. Never writes to the directory.
class stopped_member {
public:
  /// @param wal_dir etcd's --wal-dir; empty: `data_dir`/member/wal.
  /// @throws storage_error data_locked if etcd is running, data_outdated if the database lacks
  /// writes or the member was removed; data_foreign, data_damaged, data_newer, io_error.
  explicit stopped_member(const std::string& data_dir, const std::string& wal_dir = {});

  /// The file to import. It has no SHA-256 trailer.
  const std::string& database_path() const {
    return lock_.path();
  }

  member_id member() const {
    return member_;
  }

  cluster_id cluster() const {
    return cluster_;
  }

  /// The last Raft entry that the database includes. Other members may have applied more.
  std::uint64_t consistent_index() const {
    return consistent_index_;
  }

  /// The number of members that the database lists.
  std::uint64_t cluster_size() const {
    return cluster_size_;
  }

  /// Whether the v2 store, which the database lacks, has had a key since etcd last saved it.
  bool has_v2_keys() const {
    return has_v2_keys_;
  }

private:
  const input_file lock_;
  member_id member_;
  cluster_id cluster_;
  std::uint64_t consistent_index_ = 0;
  std::uint64_t cluster_size_ = 0;
  bool has_v2_keys_ = false;
};

} // namespace troupe::etcd
