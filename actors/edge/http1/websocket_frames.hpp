// The server's side of WebSocket framing (RFC 6455, section 5), without extensions.

#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace troupe {

/// The status code of a Close frame.
enum class websocket_status : std::uint16_t {
  normal = 1000,
  going_away = 1001,
  protocol_error = 1002,
  invalid_text = 1007,
  policy_violation = 1008,
  too_big = 1009,
  try_again_later = 1013,
};

struct websocket_close {
  websocket_status status = websocket_status::normal;
  /// A constant of at most 123 bytes. Empty in the reply to a client's Close frame.
  std::string_view reason = {};
};

/// Returns the bytes that precede a text message of this size.
std::string websocket_text_header(std::size_t size);

std::string websocket_pong_frame(std::string_view payload);

std::string websocket_close_frame(const websocket_close& close);

/// Assembles a client's frames into messages. Text and binary messages mean the same.
class websocket_reader {
public:
  struct result {
    /// The messages that were completed, each followed by a line feed.
    std::string lines;
    /// The payload of the last ping. Earlier ones need no pong (RFC 6455, 5.5.3).
    std::optional<std::string> ping;
    /// The client closes, or broke a rule. The server must send this and read no further.
    std::optional<websocket_close> close;
  };

  explicit websocket_reader(std::size_t max_message_bytes)
      : max_message_bytes_(max_message_bytes) {}

  /// Reads the complete frames at the start of `input`, and erases them. A message that is too
  /// large is refused by its announced length.
  result read(std::string& input);

  /// Whether a fragmented message has begun.
  bool is_in_message() const {
    return opcode_ != 0;
  }

  /// Of the fragments of that message.
  std::size_t buffered_bytes() const {
    return message_.size();
  }

private:
  struct frame_header;

  static std::optional<frame_header> parse_header(std::string_view input);
  std::optional<websocket_close> check(const frame_header& header) const;
  void take(const frame_header& header, std::string_view payload, result& out);

  std::size_t max_message_bytes_;
  /// Of the first fragment of the unfinished message.
  std::uint8_t opcode_ = 0;
  std::string message_;
};

} // namespace troupe
