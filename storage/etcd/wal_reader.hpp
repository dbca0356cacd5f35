#pragma once

#include "messages/ids.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace troupe::etcd {

/// What etcd's WAL holds beyond a given index.
struct wal_summary {
  member_id member;
  cluster_id cluster;
  /// The highest index of a current entry or of a Raft snapshot.
  std::uint64_t last_index = 0;
  /// The index of the newest Raft snapshot.
  std::uint64_t snapshot_index = 0;
  /// The first entry after the given index that may change keys, leases or auth, committed or not.
  std::optional<std::uint64_t> first_write;
  /// Whether any entry that was read sets a key of the v2 API.
  bool has_v2_write = false;
};

/// Reads the WAL files in `directory` that can hold entries after `applied_index` or after
/// `v2_index`, at which etcd last saved its v2 store, and verifies their checksums. A torn record
/// at the end of the last file ends the log, as it does for etcd.
/// @throws storage_error data_foreign if there is no WAL, data_outdated if it starts after
/// `applied_index`; data_damaged, io_error.
wal_summary read_wal(const std::string& directory, std::uint64_t applied_index,
                     std::uint64_t v2_index);

/// Returns the number that 16 hexadecimal digits in a file name stand for.
std::optional<std::uint64_t> parse_file_number(std::string_view digits);

} // namespace troupe::etcd
