#pragma once

#include "actors/net/socket.hpp"
#include "actors/net/tls/tls_session.hpp"

#include <optional>

namespace troupe::peer {

/// An open connection.
struct connection {
  unique_socket socket;
  /// None: plain TCP.
  std::optional<tls::session> tls;
  host_and_port other_end;
  /// Then `other_end` is not an address.
  bool over_unix_socket = false;
};

} // namespace troupe::peer
