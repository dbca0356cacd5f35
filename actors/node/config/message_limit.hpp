#pragma once

#include <cstddef>
#include <cstdint>

namespace troupe {

/// Returns the largest message that the client port accepts. As in etcd, that is 512 KiB more than
/// the largest proposal.
constexpr std::size_t max_client_message_bytes(std::uint32_t max_request_bytes) {
  return max_request_bytes + (std::size_t{512} << 10);
}

} // namespace troupe
