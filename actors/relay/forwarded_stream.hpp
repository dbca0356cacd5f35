#pragma once

#include "actors/client/transport/channel.hpp"
#include "messages/rpc.hpp"

#include <cstddef>
#include <deque>
#include <vector>

namespace troupe::relays {

/// The flow control of one forwarded stream.
///
/// Downstream, the upstream is paused after a window of responses until the client has read them.
/// Upstream, an edge accepts more requests after each response that it gets, so responses are held
/// back while many requests wait to be written.
class forwarded_stream {
public:
  forwarded_stream(call_id call, clients::stream_ptr upstream);

  void write(blob request);
  void close_writes();

  /// These append the answers for the client to `out`.
  void on_written(std::vector<rpc_answer>& out);
  void on_response(blob response, std::vector<rpc_answer>& out);
  void release_responses(std::vector<rpc_answer>& out);

  /// The client has read the responses so far.
  void on_writable();

  /// Returns the memory of unwritten requests and held responses.
  std::size_t held_bytes() const {
    return held_bytes_;
  }

private:
  call_id call_;
  clients::stream_ptr upstream_;
  /// The memory of each request that the transport has not taken.
  std::deque<std::size_t> unwritten_;
  std::vector<blob> responses_;
  std::size_t held_bytes_ = 0;
  /// Responses sent since the client last made room.
  std::size_t unread_bytes_ = 0;
};

} // namespace troupe::relays
