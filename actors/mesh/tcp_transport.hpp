#pragma once

#include "actors/mesh/transport.hpp"

#include <memory>
#include <troupe/mesh/options.hpp>

namespace troupe::meshes {

/// Opens the port of a process, with the acceptor, dialer, sockets and TLS of the peer transport.
/// It has one thread that accepts, one that reads, and one for each connection attempt.
/// @throws kv::error if an address or a TLS file cannot be used.
std::unique_ptr<transport> make_tcp_transport(const mesh_options& options);

} // namespace troupe::meshes
