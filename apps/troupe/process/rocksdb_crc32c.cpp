// Debian's RocksDB computes CRC-32C without the CPU's instructions, and checks every blob with it.
// The dynamic linker prefers this definition. It is in the server only, so that a program that
// embeds a node keeps its RocksDB as it is.

#include "storage/fs/crc32c.hpp"

namespace rocksdb::crc32c {

// NOLINTNEXTLINE(readability-identifier-naming,misc-use-internal-linkage): RocksDB's symbol
std::uint32_t Extend(std::uint32_t before, const char* data, std::size_t size) {
  return troupe::storage::crc32c(std::as_bytes(std::span{data, size}), before);
}

} // namespace rocksdb::crc32c
