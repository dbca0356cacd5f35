#pragma once

#include "actors/edge/http2/http2_stream.hpp"
#include "actors/edge/protocol/connection_limits.hpp"

#include <cstddef>
#include <cstdint>
#include <nghttp2/nghttp2.h>
#include <set>

namespace troupe {

/// Flow control for the request bodies of one HTTP/2 connection. A stream gets no more window while
/// too much of its input is unanswered, or while its message does not fit `max_assembly_bytes`.
class receive_windows {
public:
  /// Both arguments outlive this object. The user data of each stream is its `http2_stream`.
  receive_windows(const connection_limits& limits, nghttp2_session* session)
      : limits_(limits), session_(session) {}

  /// Returns the window for `bytes` and for all that was withheld, if the stream may send more.
  void give_window(http2_stream& s, std::size_t bytes);

  /// Frees the room of the stream's message, and resumes the streams that then fit. It must be
  /// called before a stream is destroyed.
  void release_reservation(http2_stream& s);

private:
  std::size_t announced_bytes(const http2_stream& s) const;
  /// Reserves room for a large message, or queues the stream.
  bool may_send(http2_stream& s);

  const connection_limits& limits_;
  nghttp2_session* session_;
  std::size_t reserved_ = 0;
  /// Streams whose message does not fit `max_assembly_bytes` yet.
  std::set<std::int32_t> waiting_for_assembly_;
};

} // namespace troupe
