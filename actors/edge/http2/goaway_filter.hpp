#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace troupe {

/// Sets the last stream id of each GOAWAY frame in a client's HTTP/2 input to zero. The id refers
/// to pushed streams, and this server pushes none. Go's clients put the id of a stream of their own
/// there, for which nghttp2 would end the connection with a protocol error.
class goaway_filter {
public:
  /// Takes the next bytes of the connection, which begins with the preface. Returns `bytes`, or a
  /// view of `copy` if one of them had to change. @pre `copy` is empty.
  std::string_view apply(std::string_view bytes, std::string& copy);

private:
  void begin_payload();

  static constexpr std::size_t preface_bytes = 24;

  std::array<std::uint8_t, 9> header_{};
  std::uint8_t header_bytes_ = 0;
  /// What remains of the current payload: first the bytes to clear, then those to leave.
  std::size_t clear_bytes_ = 0;
  std::size_t skip_bytes_ = preface_bytes;
};

} // namespace troupe
