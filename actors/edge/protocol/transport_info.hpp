#pragma once

#include <string>

namespace troupe {

/// Describes the listener and the TLS session that a client connection arrived on.
struct transport_info {
  bool tls = false;
  /// Common name of the client's verified certificate, with `--client-cert-auth`; else empty.
  std::string common_name;
  /// False on `--listen-client-http-urls`.
  bool serves_grpc = true;
  /// False on `--listen-client-urls` if `--listen-client-http-urls` is set.
  bool serves_http = true;
  bool serves_console = false;
};

} // namespace troupe
