#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

namespace troupe {

/// A URL with one of etcd's four schemes, split after the scheme.
struct url_parts {
  /// In lower case: "http://", "https://", "unix://", "unixs://", "unix:" or "unixs:".
  std::string_view prefix;
  bool is_unix = false;
  bool tls = false;
  /// A view of the text after the prefix, not validated. For a Unix socket this is its path.
  std::string_view rest = {};

  /// Returns the "host:port" of an HTTP URL: `rest` up to the first slash.
  std::string_view authority() const {
    return rest.substr(0, rest.find('/'));
  }

  /// Whether `rest` is not empty and fits the address of a Unix socket.
  bool has_valid_socket_path() const;
};

enum class scheme_case : std::uint8_t { lower, any };

/// Returns nothing unless `text` starts with one of the prefixes of `url_parts`.
std::optional<url_parts> split_url(std::string_view text, scheme_case allowed = scheme_case::lower);

} // namespace troupe
