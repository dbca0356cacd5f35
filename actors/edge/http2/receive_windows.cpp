#include "actors/edge/http2/receive_windows.hpp"

#include <algorithm>
#include <utility>

namespace troupe {

namespace {

/// Enlarges the receive window of a stream, or of the connection if `id` is 0. Never shrinks it.
void grow_window(nghttp2_session* session, std::int32_t id, std::size_t bytes) {
  const auto size =
    static_cast<std::int32_t>(std::min<std::size_t>(bytes, NGHTTP2_MAX_WINDOW_SIZE));
  const auto current = id == 0
                         ? nghttp2_session_get_effective_local_window_size(session)
                         : nghttp2_session_get_stream_effective_local_window_size(session, id);
  if (size > current)
    nghttp2_session_set_local_window_size(session, NGHTTP2_FLAG_NONE, id, size);
}

} // namespace

// An HTTP body of unknown length counts as the largest allowed once it needs more window.
std::size_t receive_windows::announced_bytes(const http2_stream& s) const {
  if (!s.http)
    return s.assembler.announced();
  if (s.http->is_streamed)
    return 0;
  const bool needs_window = s.http->body.size() >= limits_.stream_window_bytes / 2;
  return s.http->content_length.value_or(needs_window ? limits_.max_http_body_bytes : 0);
}

// A stream waits only for a request of its own connection, whose end resumes it. The other half of
// `max_requests` is for small requests, and for the one large request that each connection may
// have.
bool receive_windows::has_room_for(std::size_t bytes) const {
  return (reserved_ == 0 || reserved_ + bytes <= limits_.max_assembly_bytes)
         && (admitted_.bytes() == 0 || shared_.large_requests + bytes <= shared_.max_requests / 2);
}

bool receive_windows::may_send(http2_stream& s) {
  if (s.discarding)
    return true;
  if (s.unread > limits_.max_unread_bytes)
    return false;
  auto announced = announced_bytes(s);
  if (announced <= limits_.stream_window_bytes || s.reserved > 0)
    return true;
  if (!has_room_for(announced)) {
    waiting_for_assembly_.insert(s.id);
    return false;
  }
  s.reserved = s.admitted = announced;
  reserved_ += announced;
  admitted_.add(announced);
  // The rest of the request may now arrive in one round trip. A window allocates nothing: bytes are
  // buffered and charged as they arrive. A client stream keeps its window, because its later
  // messages would use a larger one without a reservation.
  if (s.http || !s.shape->client_stream) {
    grow_window(session_, s.id, announced + grpc_prefix_size);
    // Twice, because nghttp2 replenishes a window only when half of it is used.
    grow_window(session_, 0, 2 * reserved_ + limits_.connection_window_bytes);
  }
  return true;
}

void receive_windows::give_window(http2_stream& s, std::size_t bytes) {
  s.withheld += bytes;
  if (!may_send(s))
    return;
  nghttp2_session_consume_stream(session_, s.id, std::exchange(s.withheld, 0));
}

void receive_windows::release_reservation(http2_stream& s) {
  admitted_.remove(std::exchange(s.admitted, 0));
  finish_assembly(s);
}

void receive_windows::finish_assembly(http2_stream& s) {
  reserved_ -= std::exchange(s.reserved, 0);
  waiting_for_assembly_.erase(s.id);
  // Oldest first, up to the first stream that still has to wait.
  while (!waiting_for_assembly_.empty()) {
    const auto id = *waiting_for_assembly_.begin();
    waiting_for_assembly_.erase(id);
    give_window(*streams_.find(id), 0);
    if (waiting_for_assembly_.contains(id))
      break;
  }
}

} // namespace troupe
