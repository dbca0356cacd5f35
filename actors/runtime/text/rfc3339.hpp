#pragma once

#include <cstdint>
#include <string>

namespace troupe {

/// Returns a time in RFC 3339 form, in UTC.
std::string rfc3339(std::int64_t unix_seconds);

/// The same with a fraction of a second, which has no trailing zeros.
std::string rfc3339_nano(std::int64_t unix_ns);

} // namespace troupe
