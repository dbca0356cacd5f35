#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace troupe {

/// Edits the frames of real clients that etcd accepts, and for which nghttp2 would end the
/// connection with a protocol error:
/// - Go's clients put the id of a stream of their own into GOAWAY. It becomes zero: the field
/// refers
///   to pushed streams, and this server pushes none.
/// - gRPC's C core before 1.72 resets a call that was canceled before its header was sent. The
/// frame
///   gets an unknown type, which nghttp2 ignores.
class frame_filter {
public:
  struct output {
    std::string_view bytes;
    std::size_t dropped_resets = 0;
  };

  /// Takes the next bytes of the connection, which begins with the preface. Returns a view of
  /// `bytes`, or of `copy` if they had to change. An incomplete frame header is held back.
  /// @pre `copy` is empty.
  output apply(std::string_view bytes, std::string& copy);

private:
  static constexpr std::size_t preface_bytes = 24;

  std::string incomplete_header_;
  /// What remains of the current payload: first the bytes to clear, then those to leave.
  std::uint32_t clear_bytes_ = 0;
  std::uint32_t skip_bytes_ = preface_bytes;
  std::uint32_t last_opened_stream_ = 0;
};

} // namespace troupe
