#pragma once

#include <cstdint>
#include <string>

namespace troupe::v2_http {

/// Returns a time in RFC 3339 form, in UTC and without trailing zeros in the fraction.
std::string rfc3339(std::int64_t unix_ns);

} // namespace troupe::v2_http
