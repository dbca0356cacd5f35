// Base64 with the standard alphabet (RFC 4648, section 4).

#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

namespace troupe {

inline std::size_t base64_size(std::string_view bytes) {
  return (bytes.size() + 2) / 3 * 4;
}

/// @pre `bytes` is smaller than 1.5 GiB.
void append_base64(std::string& to, std::string_view bytes);

std::string encode_base64(std::string_view bytes);

/// Returns nothing if `text` lacks its padding or has white space or another foreign character.
/// Ignores surplus padding and the unused bits of the last digit.
std::optional<std::string> decode_base64(std::string_view text);

/// Returns nothing unless `text` is exactly what `encode_base64` writes.
std::optional<std::string> decode_canonical_base64(std::string_view text);

/// The same without padding, as in JWTs and age files. Decodes only canonical text.
std::string encode_unpadded_base64(std::string_view bytes);
std::optional<std::string> decode_unpadded_base64(std::string_view text);

} // namespace troupe
