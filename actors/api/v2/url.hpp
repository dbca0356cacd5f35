// URL paths and forms, parsed as Go's net/url and net/http do it for etcd.

#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace troupe::v2_http {

/// Decodes the percent escapes of a URL path. Returns nothing if one is malformed.
std::optional<std::string> decode_path(std::string_view encoded);

/// Returns `path` as an absolute path without empty, "." and ".." elements. A trailing slash stays.
std::string clean_path(std::string_view path);

/// Returns the target of a redirect to a decoded path and an encoded query. It has only printable
/// ASCII characters, so it is safe in a header field.
std::string redirect_target(std::string_view path, std::string_view query);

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

} // namespace troupe::v2_http
