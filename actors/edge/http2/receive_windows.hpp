#pragma once

#include "actors/admission/byte_share.hpp"
#include "actors/edge/http2/http2_stream_table.hpp"
#include "actors/edge/protocol/connection_limits.hpp"
#include "actors/edge/protocol/edge_shared.hpp"

#include <cstddef>
#include <cstdint>
#include <nghttp2/nghttp2.h>
#include <set>

namespace troupe {

/// Flow control for the request bodies of one HTTP/2 connection. A stream gets no more window while
/// too much of its input is unanswered, or while there is no room for its large message.
class receive_windows {
public:
  /// The arguments outlive this object.
  receive_windows(const connection_limits& limits, edge_shared& shared, nghttp2_session* session,
                  const http2_stream_table& streams)
      : limits_(limits), shared_(shared), session_(session), streams_(streams),
        admitted_(shared.large_requests) {}

  /// Returns the window for `bytes` and for all that was withheld, if the stream may send more.
  void give_window(http2_stream& s, std::size_t bytes);

  /// Frees the room of the stream's message, and resumes the streams that then fit. It must be
  /// called before a stream is destroyed.
  void release_reservation(http2_stream& s);

  /// As `release_reservation`, but the message stays in `edge_shared::large_requests` until that is
  /// called. For a request that is answered soon.
  void finish_assembly(http2_stream& s);

private:
  std::size_t announced_bytes(const http2_stream& s) const;
  bool has_room_for(std::size_t bytes) const;
  /// Reserves room for a large message, or queues the stream.
  bool may_send(http2_stream& s);

  const connection_limits& limits_;
  const edge_shared& shared_;
  nghttp2_session* session_;
  const http2_stream_table& streams_;
  std::size_t reserved_ = 0;
  byte_share admitted_;
  /// Streams that wait for room.
  std::set<std::int32_t> waiting_for_assembly_;
};

} // namespace troupe
