#include "actors/edge/http1/websocket_frames.hpp"

#include "actors/runtime/text/utf8.hpp"

#include <utility>

namespace troupe {

namespace {

namespace opcode {
constexpr std::uint8_t continuation = 0;
constexpr std::uint8_t text = 1;
constexpr std::uint8_t binary = 2;
constexpr std::uint8_t close = 8;
constexpr std::uint8_t ping = 9;
constexpr std::uint8_t pong = 10;
} // namespace opcode

/// The top bit of the first byte ends a message; that of the second announces a mask.
constexpr std::uint8_t top_bit = 0x80;
constexpr std::size_t mask_bytes = 4;
/// A larger length follows in 2 or 8 further bytes. Control frames are never larger.
constexpr std::size_t max_short_length = 125;
constexpr std::uint8_t length_in_2_bytes = 126;
constexpr std::uint8_t length_in_8_bytes = 127;

void append_big_endian(std::string& to, std::uint64_t value, int bytes) {
  while (bytes-- > 0)
    to += static_cast<char>(value >> (8 * bytes));
}

std::string server_frame_header(std::uint8_t kind, std::size_t size) {
  std::string result{static_cast<char>(top_bit | kind)};
  if (size <= max_short_length) {
    result += static_cast<char>(size);
  } else {
    const bool is_long = size > UINT16_MAX;
    result += static_cast<char>(is_long ? length_in_8_bytes : length_in_2_bytes);
    append_big_endian(result, size, is_long ? 8 : 2);
  }
  return result;
}

} // namespace

std::string websocket_text_header(std::size_t size) {
  return server_frame_header(opcode::text, size);
}

std::string websocket_pong_frame(std::string_view payload) {
  return server_frame_header(opcode::pong, payload.size()).append(payload);
}

std::string websocket_close_frame(const websocket_close& close) {
  auto result = server_frame_header(opcode::close, 2 + close.reason.size());
  append_big_endian(result, static_cast<std::uint16_t>(close.status), 2);
  return result.append(close.reason);
}

struct websocket_reader::frame_header {
  bool is_final = false;
  /// With the reserved bits, so that a frame that sets one has no known opcode.
  std::uint8_t kind = 0;
  bool is_masked = false;
  std::uint64_t length = 0;
  /// Of the header, without the mask.
  std::size_t size = 2;
};

std::optional<websocket_reader::frame_header>
websocket_reader::parse_header(std::string_view input) {
  if (input.size() < 2)
    return std::nullopt;
  const auto first = static_cast<std::uint8_t>(input[0]);
  const auto second = static_cast<std::uint8_t>(input[1]);
  frame_header header{.is_final = first >= top_bit,
                      .kind = static_cast<std::uint8_t>(first % top_bit),
                      .is_masked = second >= top_bit,
                      .length = static_cast<std::uint64_t>(second % top_bit)};
  if (header.length <= max_short_length)
    return header;
  header.size += std::exchange(header.length, 0) == length_in_2_bytes ? 2U : 8U;
  if (input.size() < header.size)
    return std::nullopt;
  for (const char byte : input.substr(2, header.size - 2))
    header.length = header.length << 8 | static_cast<std::uint8_t>(byte);
  return header;
}

std::optional<websocket_close> websocket_reader::check(const frame_header& header) const {
  using enum websocket_status;
  if (!header.is_masked)
    return websocket_close{protocol_error, "a frame is not masked"};
  if (header.kind >= opcode::close && header.kind <= opcode::pong) {
    if (!header.is_final || header.length > max_short_length)
      return websocket_close{protocol_error, "a control frame is fragmented or too long"};
  } else if (header.kind > opcode::binary) {
    return websocket_close{protocol_error, "unknown opcode or reserved bit"};
  } else if ((header.kind == opcode::continuation) != is_in_message()) {
    return websocket_close{protocol_error, "fragments are out of order"};
  } else if (header.length > max_message_bytes_ - message_.size()) {
    return websocket_close{too_big, "the message is too large; see --max-request-bytes"};
  }
  return std::nullopt;
}

void websocket_reader::take(const frame_header& header, std::string_view payload, result& out) {
  if (header.kind == opcode::close)
    out.close.emplace();
  if (header.kind == opcode::ping)
    out.ping = std::string{payload};
  if (header.kind >= opcode::close)
    return;
  if (!is_in_message())
    opcode_ = header.kind;
  message_.append(payload);
  if (!header.is_final)
    return;
  const auto message = std::move(message_);
  message_ = {};
  if (std::exchange(opcode_, 0) == opcode::text && !is_utf8(message))
    out.close = websocket_close{websocket_status::invalid_text, "a text message is not UTF-8"};
  else
    out.lines.append(message).push_back('\n');
}

websocket_reader::result websocket_reader::read(std::string& input) {
  result out;
  std::size_t used = 0;
  while (!out.close) {
    const auto header = parse_header(std::string_view{input}.substr(used));
    if (!header)
      break;
    out.close = check(*header);
    const auto mask_at = used + header->size;
    const auto payload_at = mask_at + mask_bytes;
    if (out.close || input.size() < payload_at + header->length)
      break;
    for (std::size_t i = 0; i < header->length; ++i)
      input[payload_at + i] =
        static_cast<char>(input[payload_at + i] ^ input[mask_at + i % mask_bytes]);
    take(*header, std::string_view{input}.substr(payload_at, header->length), out);
    used = payload_at + header->length;
  }
  if (used > 0)
    std::string{input, used}.swap(input); // also frees the room of a large frame
  return out;
}

} // namespace troupe
