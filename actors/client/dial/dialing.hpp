#pragma once

#include "actors/client/dial/address.hpp"
#include "actors/net/dialer.hpp"

#include <chrono>
#include <memory>
#include <string>

/// Opens the sockets of clients, with the resolver and the dialer that members use for their peers.
namespace troupe::dial {

/// Returns a dialer for `to`. It does no TLS. Each lookup puts another of the host's addresses
/// first, so a server that accepts connections but does not serve cannot hide the others.
/// @param timeout for the lookup, and again for connecting.
/// @param silence after which the kernel closes a connection whose packets are not acknowledged.
std::shared_ptr<peer::dialer> make_dialer(const address& to, std::chrono::nanoseconds timeout,
                                          std::chrono::nanoseconds silence = std::chrono::seconds{
                                            30});

/// Returns the error message for the reason that `peer::dialer::dial` gave.
std::string dial_error(const std::string& why);

/// Blocks until it has a non-blocking socket that is connected to `to`.
/// @throws std::runtime_error
unique_socket open_socket(const address& to, std::chrono::nanoseconds timeout);

/// Like `open_socket`, but through the proxy of `proxy_for`, if there is one. For protocols in
/// which the client sends first.
unique_socket open_proxied_socket(const address& to, std::chrono::nanoseconds timeout);

} // namespace troupe::dial
