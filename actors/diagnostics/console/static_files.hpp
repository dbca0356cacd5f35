#pragma once

#include "messages/console_file.hpp"
#include "messages/http.hpp"

#include <span>

namespace troupe::console {

/// Returns the file that `request` names, compressed if the client accepts gzip; 304 if the client
/// has it already; or 404. @pre the path begins with `console_prefix`.
http_response serve_file(std::span<const console_file> files, const http_request& request);

} // namespace troupe::console
