#pragma once

#include "actors/net/port/tcp_socket.hpp"
#include "actors/net/port/unix_socket.hpp"

#include <chrono>

namespace troupe::peer {

/// A non-blocking socket that takes connections on an IP literal or every interface.
/// @throws std::system_error naming the address.
unique_socket listen_on(const host_and_port& where);

/// The same on a Unix domain socket.
unix_listener listen_on_path(const std::string& path);

/// Small messages go at once; a peer whose machine has vanished is noticed after about `silence`,
/// whether or not something is on its way to it.
void set_connection_options(int descriptor, std::chrono::milliseconds silence);

/// The next `close` drops what is unsent and leaves nothing behind.
void close_hard(unique_socket socket);

} // namespace troupe::peer
