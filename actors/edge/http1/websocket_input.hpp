#pragma once

#include "actors/edge/http1/websocket_frames.hpp"
#include "actors/edge/protocol/connection_limits.hpp"
#include "messages/clock.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <optional>
#include <string>
#include <utility>

namespace troupe {

/// The receiving side of a WebSocket connection: the unfinished message with its deadline, and the
/// pong that is owed.
class websocket_input {
public:
  struct result {
    /// As in `websocket_reader::result`.
    std::string lines;
    std::optional<websocket_close> close;
    /// A frame or a fragmented message is incomplete.
    bool is_partial = false;
  };

  explicit websocket_input(const connection_limits& limits)
      : reader_(limits.max_http_body_bytes), message_timeout_(limits.body_timeout) {}

  /// Reads the complete frames at the start of `input`, and erases them.
  result read(std::string& input, time_point now) {
    auto [lines, ping, close] = reader_.read(input);
    const bool is_partial = !input.empty() || reader_.is_in_message();
    if (ping)
      pong_ = websocket_pong_frame(*ping);
    if (!lines.empty() || !is_partial)
      message_due_ = time_point::max();
    if (is_partial)
      message_due_ = std::min(message_due_, now + message_timeout_);
    return {std::move(lines), close, is_partial};
  }

  /// Drops the pong and the deadline, because the connection is closing.
  void stop() {
    pong_.clear();
    message_due_ = time_point::max();
  }

  bool has_pong() const {
    return !pong_.empty();
  }

  /// Returns the frame that answers the last ping, or an empty string.
  std::string take_pong() {
    return std::exchange(pong_, {});
  }

  /// When the message that has begun must be complete.
  time_point message_due() const {
    return message_due_;
  }

  std::size_t buffered_bytes() const {
    return reader_.buffered_bytes();
  }

private:
  websocket_reader reader_;
  std::chrono::nanoseconds message_timeout_;
  std::string pong_;
  time_point message_due_ = time_point::max();
};

} // namespace troupe
