// The opening handshake of a WebSocket (RFC 6455, section 4) on the JSON gateway.

#pragma once

#include "actors/edge/protocol/http_rules.hpp"
#include "messages/http.hpp"

namespace troupe {

inline constexpr unsigned switching_protocols = 101;

/// Whether the request asks for a WebSocket. The handshake may still be invalid.
bool is_websocket_upgrade(const http_request& request);

/// Returns the response to the handshake. If its status is `switching_protocols`, `request` has
/// become the POST whose body is the client's messages, with the token as `authorization`.
http_response upgrade_to_websocket(http_request& request, const http_rules& rules);

} // namespace troupe
