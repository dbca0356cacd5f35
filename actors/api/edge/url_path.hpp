// Equivalent spellings of a URL's path (RFC 3986, section 6.2.2).

#pragma once

#include "messages/http.hpp"

#include <optional>
#include <string>
#include <string_view>

namespace troupe {

/// Decodes the percent escapes of letters, digits and "-._~". A path with a malformed escape is
/// returned unchanged.
std::string decode_unreserved(std::string_view path);

/// Returns a redirect, as etcd sends it, if the path has empty, "." or ".." segments.
std::optional<http_response> redirect_to_clean_path(const http_request& request);

} // namespace troupe
