#pragma once

#include "messages/blob.hpp"
#include "messages/command.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace troupe {

/// The time and the author of a revision. storage/format.md has its encoding.
struct stamp {
  /// The numbers are on disk, and are those of `troupepb::Author::Cause`.
  enum class cause : std::uint8_t { write = 0, revocation = 1, expiry = 2 };

  /// A longer name is cut.
  static constexpr std::size_t max_name_bytes = 256;

  /// Since 1970, by the clock of the member that proposed the change.
  std::int64_t time_ms = 0;
  cause why = cause::write;
  /// Of the user or the certificate. Any bytes.
  std::string name = {};
  /// An IP address, "unix", "embedded", or empty.
  std::string address = {};

  friend bool operator==(const stamp&, const stamp&) = default;
};

struct revision_time {
  std::int64_t revision = 0;
  /// Milliseconds since 1970.
  std::int64_t time_ms = 0;
};

/// @param remote as in `call_metadata`. Its port is dropped.
std::string encode_stamp(std::int64_t time_ms, stamp::cause why, std::string_view name = {},
                         std::string_view remote = {});

/// Returns none for no bytes, and for malformed ones.
std::optional<stamp> decode_stamp(std::string_view bytes);

/// Returns a `command_kind::with_stamp` payload that holds another payload.
blob encode_with_stamp(std::string_view encoded_stamp, const blob& payload);

/// Turns a `with_stamp` command into the command that it holds, and returns its encoded stamp.
blob unwrap_with_stamp(command& what);

} // namespace troupe
