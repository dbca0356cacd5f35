#pragma once

#include "actors/client/dial/tls_credentials.hpp"
#include "actors/client/transport/response_clock.hpp"

#include <chrono>
#include <cstddef>
#include <memory>
#include <string>

namespace troupe::clients {

struct grpc_options {
  /// Required if an address uses TLS.
  std::shared_ptr<const dial::tls_credentials> credentials = {};
  /// Limit for each step of a connection attempt: the lookup, TCP, and the handshakes. At least
  /// 1 s, and at most 30 s for the first two.
  std::chrono::nanoseconds dial_timeout = std::chrono::seconds{2};
  /// Silence after which a connection with calls sends an HTTP/2 ping, at least 10 s, and how long
  /// the response may take. A timeout of 0 turns pings off.
  std::chrono::nanoseconds keepalive_time = std::chrono::seconds{10};
  std::chrono::nanoseconds keepalive_timeout = std::chrono::seconds{6};
  /// 0: 2 MiB.
  int max_request_bytes = 0;
  /// 0: 2 GiB - 1.
  int max_receive_bytes = 0;
  /// The HTTP/2 window of each stream. It is not refilled while more than `read_ahead_bytes` of the
  /// stream's messages are unread.
  int stream_window_bytes = 4 << 20;
  std::size_t read_ahead_bytes = 256 << 10;
  /// Precedes "cacert" in the diagnosis of a plain endpoint that expects TLS.
  std::string tls_flag_prefix = "--";
  /// If set, the connections record their responses here, and a call's timeout starts again with
  /// each part of any response. The server is not told the deadline.
  std::shared_ptr<response_clock> progress = {};
};

} // namespace troupe::clients
