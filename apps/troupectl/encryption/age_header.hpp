#pragma once

#include <cstddef>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

/// The text header of an age file (age-encryption.org/v1).
namespace troupe::ctl::age {

inline constexpr std::string_view version_line = "age-encryption.org/v1\n";
/// Starts the output of `age --armor`.
inline constexpr std::string_view armor_line = "-----BEGIN AGE ENCRYPTED FILE-----";
inline constexpr std::size_t max_header_bytes = 1 << 20;

/// A file is malformed or fails its authentication.
class corrupt_file : public std::runtime_error {
public:
  using std::runtime_error::runtime_error;
};

/// Holds the file key for one recipient. Readers skip a stanza whose type they do not know.
struct stanza {
  /// Printable ASCII without spaces. The first is the type.
  std::vector<std::string> arguments;
  std::string body;
};

struct header {
  /// Never empty.
  std::vector<stanza> stanzas;
  std::string mac;
  /// The offset of the payload.
  std::size_t size_bytes = 0;
};

inline bool is_age_file(std::string_view start) {
  return start.starts_with(version_line);
}

/// Accepts only the canonical encoding, so `header_text` reproduces the input.
/// @param start is the whole file, or at least `max_header_bytes` of it.
/// @throws corrupt_file
header parse_header(std::string_view start);

/// Returns the part of a header that its MAC covers.
std::string header_text(const std::vector<stanza>& stanzas);

/// Decodes base64 without padding. @throws corrupt_file
std::string decode_unpadded(std::string_view text);

} // namespace troupe::ctl::age
