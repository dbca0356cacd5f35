#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace troupe {

/// Rewrites the request line and header fields of one HTTP/1 request for a strict parser. It skips
/// leading blank lines, ends every line with CRLF, and turns HTTP/1.2 and later into HTTP/1.1.
///
/// A proxy may split a head with mixed line ends or folded lines into other fields than we do. Such
/// a head is *ambiguous*, and it is refused if the length of the body depends on how it is split.
class request_head {
public:
  enum class state : std::uint8_t { incomplete, complete, malformed, too_large };

  explicit request_head(std::size_t max_bytes) : bytes_left_(max_bytes) {}

  /// Consumes `input` up to the end of the head, and returns the number of bytes consumed.
  std::size_t read(std::string_view input);

  state status() const {
    return state_;
  }

  /// Whether anything but blank lines has arrived.
  bool has_begun() const {
    return has_request_line_ || (!line_.empty() && line_ != "\r");
  }

  /// If true, the connection must not carry another request.
  bool is_ambiguous() const {
    return ambiguous_;
  }

  /// The rewritten lines. The caller erases those that it has parsed.
  std::string& lines() {
    return lines_;
  }

private:
  void finish_line();
  void check_field();

  state state_ = state::incomplete;
  std::size_t bytes_left_;
  /// The line that is being received.
  std::string line_;
  std::string lines_;
  bool has_request_line_ = false;
  /// Whether the request line ended in CRLF.
  bool uses_crlf_ = false;
  /// Whether the last field was Content-Length or Transfer-Encoding.
  bool in_framing_field_ = false;
  bool ambiguous_ = false;
};

} // namespace troupe
