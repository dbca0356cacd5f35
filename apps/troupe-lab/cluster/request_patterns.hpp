#pragma once

#include <cstdint>
#include <string>
#include <vector>

/// Bytes by which the proxy recognizes a request of gRPC or the JSON gateway, without parsing it.
/// A false match only cuts one more connection.
namespace troupe::lab_cluster {

using request_patterns = std::vector<std::string>;

/// Matches the first watch of a connection. HTTP/2 sends the path of later ones as an index.
inline request_patterns watch_patterns() {
  constexpr const char* huffman_coded_path =
    "\x60\xa9\x24\x88\x2d\x9d\xcb\x65\x71\xaf\xc8\x69\x24\xec\x72\x1a\x49\x3f";
  return {"/etcdserverpb.Watch/Watch", huffman_coded_path, "/watch HTTP/"};
}

/// Matches the requests that name the lease.
inline request_patterns lease_patterns(std::int64_t id) {
  std::string varint;
  auto rest = static_cast<std::uint64_t>(id);
  for (; rest >= 0x80; rest >>= 7)
    varint += static_cast<char>(rest | 0x80);
  return {varint + static_cast<char>(rest), std::to_string(id)};
}

} // namespace troupe::lab_cluster
