#pragma once

#include "actors/net/port/tcp_socket.hpp"

#include <cstddef>
#include <string>
#include <vector>

namespace troupe::lab::detail {

/// Returns the address of each node, from `serve_options::peers`.
/// @throws std::invalid_argument
std::vector<host_and_port> node_addresses(const std::vector<std::string>& peers, std::size_t nodes);

} // namespace troupe::lab::detail
