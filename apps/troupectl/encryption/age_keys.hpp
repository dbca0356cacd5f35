#pragma once

#include <string>
#include <string_view>
#include <vector>

/// The X25519 keys of the age file format (age-encryption.org/v1), and their text form.
namespace troupe::ctl::age {

struct recipient {
  /// 32 bytes.
  std::string public_key;

  auto operator<=>(const recipient&) const = default;
};

struct identity {
  /// 32 bytes.
  std::string private_key;
  recipient as_recipient;
};

struct keyring {
  /// New files are encrypted to these, unless there are none. Sorted and unique.
  std::vector<recipient> recipients;
  std::vector<identity> identities;
};

/// Such text must not be printed.
bool mentions_private_key(std::string_view text);

/// Whether `text` is a post-quantum private key, or a plugin's.
bool is_unsupported_identity(std::string_view text);

/// Parses "age1...". @throws std::invalid_argument, whose text does not quote `text`.
recipient parse_recipient(std::string_view text);

/// Parses "AGE-SECRET-KEY-1...". @throws std::invalid_argument, whose text does not quote `text`.
identity parse_identity(std::string_view text);

std::string to_string(const recipient& key);

} // namespace troupe::ctl::age
