#pragma once

#include "actors/net/connection.hpp"
#include "actors/peer/peer_pages.hpp"

#include <cstddef>
#include <string>

namespace troupe::peer {

/// Serves one HTTP/1 request on a non-blocking connection. A request body is discarded. The owner
/// sets a deadline, and closes the connection afterwards.
class http_exchange {
public:
  /// A client that sends more is disconnected; if its header is that long, without a response.
  static constexpr std::size_t max_request_bytes = std::size_t{32} << 10;

  /// Goes as far as it can without waiting. Returns the events to poll the socket for, or 0 when
  /// the exchange is over.
  short advance(connection& client, const peer_pages& pages);

private:
  short read_request(connection& client, const peer_pages& pages);
  short write_response(connection& client);
  /// Waits for the client to close: closing with unread input would reset the connection, and the
  /// client could lose the response.
  short drain(const connection& client);

  std::string request_;
  /// Empty until the request's header is complete.
  std::string response_;
  std::size_t received_ = 0;
  std::size_t sent_ = 0;
};

} // namespace troupe::peer
