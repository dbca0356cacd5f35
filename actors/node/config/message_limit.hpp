#pragma once

#include <cstddef>
#include <cstdint>

namespace troupe {

/// Returns the largest message that the client port accepts. As in etcd, that is 512 KiB more than
/// the largest proposal.
constexpr std::size_t max_client_message_bytes(std::uint32_t max_request_bytes) {
  return max_request_bytes + (std::size_t{512} << 10);
}

/// Returns by how much a limit on buffered bytes must grow so that it still holds the largest
/// message, also as JSON. It is 0 up to the default of --max-request-bytes.
constexpr std::size_t large_request_allowance(std::uint32_t max_request_bytes) {
  constexpr std::size_t default_bytes = 1'572'864;
  return max_request_bytes > default_bytes ? (max_request_bytes - default_bytes) / 3 * 4 : 0;
}

} // namespace troupe
