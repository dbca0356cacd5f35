#pragma once

#include "messages/http.hpp"

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe {

/// The console's routes begin with this.
inline constexpr std::string_view console_prefix = "/console/";

/// Also true for "/console".
bool is_console_path(std::string_view path);

/// Adds the security headers that every response of the console's routes has, and turns CORS off.
http_response with_console_headers(http_response response);

/// What an edge decides about a plain HTTP request by its header alone.
struct http_rules {
  /// Whether gRPC is spoken here, too.
  bool takes_calls = true;
  /// Other origins whose pages may send requests and read responses (`--cors`), each exactly as
  /// browsers send it; "*": every one.
  std::vector<std::string> origins = {"*"};
  /// Names under which a request may address this member (`--host-whitelist`), without port; "*" or
  /// none at all: every one.
  std::vector<std::string> hosts = {"*"};
  /// Paths that begin with one of these are the gateway's; each ends with '/'.
  std::vector<std::string> gateway_prefixes;
  /// The body of a POST to one of these paths is handed on as it arrives and may go on for ever.
  std::vector<std::string> streamed_paths;
  /// Names under which the console may be addressed, besides IP addresses and "localhost".
  std::vector<std::string> console_hosts = {};
  /// TLS clients need a certificate. Browsers present it for the pages of any site, so over TLS
  /// every request of a foreign origin is refused unless `origins` names it; "*" does not.
  bool verifies_clients = false;

  /// The value of Access-Control-Allow-Origin for a request whose `Origin` is this (empty: absent);
  /// empty: no such header.
  std::string_view allowed_origin(std::string_view origin) const;

  /// The answer to a request that is not to be handed on: an unknown host (421), a gateway call
  /// from a web page of a foreign origin (403), or OPTIONS. Over TLS the certificate prevents DNS
  /// rebinding, so any host is accepted, except by the console. Of the console's routes, only a GET
  /// or HEAD of a clean path is handed on, and only if the listener serves the console.
  std::optional<http_response> answer_at_once(const http_request& request, bool tls = false,
                                              bool serves_console = false) const;

  bool is_gateway_path(std::string_view path) const;

  bool streams_body(std::string_view method, std::string_view path) const;
};

} // namespace troupe
