#pragma once

#include "actors/net/port/tcp_socket.hpp"
#include "actors/net/port/unix_socket.hpp"

#include <cstdint>
#include <string>
#include <utility>

namespace troupe {

/// What a listener accepts. With both `plaintext` and `tls`, a connection's first byte decides.
struct listener_mode {
  bool plaintext = true;
  bool tls = false;
  bool serves_grpc = true;
  bool serves_http = true;
  bool serves_console = false;
};

/// A listening socket; closes it unless it is released.
class listener {
public:
  /// Listens on a numeric or resolvable host and a port (0: any free one). "0.0.0.0", "::" and
  /// nothing all take IPv4 and IPv6 on every interface. `shared`: other edges listen on the same
  /// port (SO_REUSEPORT) and the kernel spreads connections over them.
  /// @throws std::system_error naming host and port.
  static listener tcp(const std::string& host, std::uint16_t port, bool shared = false);

  /// Listens on a Unix domain socket, which several edges can share: each connection goes to the
  /// edge that accepts it first. The caller keeps the socket file.
  /// @throws std::system_error
  static listener unix_socket(const unix_listener& shared);

  /// Connections that may wait to be accepted.
  static constexpr int backlog = 4096;

  /// A port without a socket of ours: CAF opens it. For CAF's test multiplexer, which has no
  /// sockets at all.
  static listener by_port(std::uint16_t port) {
    return {unique_socket{}, port};
  }

  /// The port that was chosen; 0 for a socket file.
  std::uint16_t port() const {
    return port_;
  }

  /// Gives the descriptor to the caller; -1 if there is none.
  int release() {
    return socket_.release();
  }

  listener_mode mode;

private:
  listener(unique_socket socket, std::uint16_t port) : socket_(std::move(socket)), port_(port) {}

  unique_socket socket_;
  std::uint16_t port_;
};

/// Address of the other end of a connected socket: "10.0.0.1:999", "[::1]:999", or "unix". (CAF
/// ends the process when asked for the port of a socket that has none.)
std::string peer_address(int descriptor);

} // namespace troupe
