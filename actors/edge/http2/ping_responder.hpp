#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <nghttp2/nghttp2.h>
#include <utility>

namespace troupe {

/// Acknowledges a client's HTTP/2 pings: at once, except for the bandwidth probes of grpc-go.
///
/// grpc-go sends a probe whenever it receives data and has none outstanding, so each lone response
/// would cost one more exchange. It enlarges its window if it receives two thirds of it (at least
/// 42 KiB) during a probe, and probes have no timeout. So a probe is acknowledged only once enough
/// data has been sent for the result to matter, or when another ping follows. The client takes the
/// wait for round-trip time, so after a quiet period its window may grow a few probes later.
class ping_responder {
public:
  /// Returns 0, or nghttp2's error if too many acknowledgements are unsent.
  int on_ping(nghttp2_session* session, const nghttp2_ping& ping) {
    if (const int error = acknowledge_probe(session); error != 0)
      return error;
    if (!std::ranges::equal(ping.opaque_data, probe))
      return nghttp2_submit_ping(session, NGHTTP2_FLAG_ACK, ping.opaque_data);
    has_probe_ = true;
    return on_data_sent(session, 0);
  }

  /// Returns the same as `on_ping`.
  int on_data_sent(nghttp2_session* session, std::size_t bytes) {
    constexpr std::size_t min_bytes_per_probe = std::size_t{32} << 10;
    sent_bytes_ += bytes;
    return sent_bytes_ < min_bytes_per_probe ? 0 : acknowledge_probe(session);
  }

private:
  static constexpr std::array<std::uint8_t, 8> probe{2, 4, 16, 16, 9, 14, 7, 7};

  int acknowledge_probe(nghttp2_session* session) {
    if (!std::exchange(has_probe_, false))
      return 0;
    sent_bytes_ = 0;
    return nghttp2_submit_ping(session, NGHTTP2_FLAG_ACK, probe.data());
  }

  bool has_probe_ = false;
  /// Since the last probe was acknowledged.
  std::size_t sent_bytes_ = 0;
};

} // namespace troupe
