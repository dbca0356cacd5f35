#pragma once

#include <cstdint>
#include <optional>
#include <string>

namespace troupe::storage {

/// A file of the store as RocksDB's manifest records it, or a segment of the Raft log.
struct stored_file {
  std::string path;
  /// A lower bound for the manifest itself, and 0 for a segment.
  std::uint64_t bytes = 0;
  /// The CRC-32C of a table or blob file as it was written. Releases up to 0.5 recorded none.
  std::optional<std::uint32_t> checksum;
};

} // namespace troupe::storage
