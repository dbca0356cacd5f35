// Percent escapes, URL paths and forms, handled as Go's net/url and net/http do it for etcd.

#pragma once

#include "messages/http.hpp"

#include <optional>
#include <string>
#include <string_view>

namespace troupe {

/// Appends `text`, with a percent escape for each byte that is not plain.
template <class Predicate>
void append_percent_encoded(std::string& to, std::string_view text, Predicate is_plain) {
  constexpr std::string_view digits = "0123456789ABCDEF";
  for (const char c : text)
    if (const auto byte = static_cast<unsigned char>(c); is_plain(c))
      to += c;
    else
      to += {'%', digits[byte / 16], digits[byte % 16]};
}

/// Decodes the percent escapes of a URL path. Returns nothing if one is malformed.
std::optional<std::string> decode_path(std::string_view encoded);

/// Decodes the percent escapes of letters, digits and "-._~" (RFC 3986, section 6.2.2). A path with
/// a malformed escape is returned unchanged.
std::string decode_unreserved(std::string_view path);

/// Returns `path` as an absolute path without empty, "." and ".." elements. A trailing slash stays.
std::string clean_path(std::string_view path);

/// Returns the target of a redirect to a decoded path and an encoded query. It has only printable
/// ASCII characters, so it is safe in a header field.
std::string redirect_target(std::string_view path, std::string_view query);

/// Returns a redirect, as etcd sends it, if the path has empty, "." or ".." segments.
std::optional<http_response> redirect_to_clean_path(const http_request& request);

/// Reads the fields of a query or of an application/x-www-form-urlencoded body, one at a time.
class form_reader {
public:
  struct field {
    std::string name;
    std::string value;
  };

  /// `encoded` must outlive the reader.
  explicit form_reader(std::string_view encoded) : rest_(encoded) {}

  /// Returns the next well-formed field, or nothing at the end.
  std::optional<field> next();

  /// Why a field that `next` has skipped is malformed, in Go's words. Empty if none was skipped.
  const std::string& error() const {
    return error_;
  }

private:
  std::string_view rest_;
  std::string error_;
};

} // namespace troupe
