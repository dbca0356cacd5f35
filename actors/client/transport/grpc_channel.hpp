#pragma once

#include "actors/client/dial/address.hpp"
#include "actors/client/dial/tls_credentials.hpp"
#include "actors/client/transport/channel.hpp"

#include <chrono>
#include <memory>
#include <span>

namespace troupe::clients {

struct grpc_options {
  /// Required if an address uses TLS.
  std::shared_ptr<const dial::tls_credentials> credentials = {};
  /// Limit for one connection attempt, including its TLS handshake.
  std::chrono::nanoseconds dial_timeout = std::chrono::seconds{2};
  /// Time between HTTP/2 pings, at least 10 s, and how long their response may take.
  std::chrono::nanoseconds keepalive_time = std::chrono::seconds{10};
  std::chrono::nanoseconds keepalive_timeout = std::chrono::seconds{6};
  /// 0: 2 MiB.
  int max_request_bytes = 0;
  /// 0: 2 GiB - 1.
  int max_receive_bytes = 0;
  /// How much a server may send to a stream that is not being read. 0: gRPC grows the window with
  /// the bandwidth, to tens of MiB.
  int stream_window_bytes = 0;
  /// Precedes "cacert" in the diagnosis of a plain endpoint that expects TLS.
  std::string tls_flag_prefix = "--";
};

/// Returns one gRPC channel per address. None connects before its first use. Callable from any
/// thread.
/// @throws std::invalid_argument if an address uses TLS and `options` has no credentials
channel_list make_grpc_channels(const std::shared_ptr<event_loop>& loop,
                                std::span<const dial::address> addresses,
                                const grpc_options& options);

} // namespace troupe::clients
