#pragma once

#include "actors/runtime/log/log.hpp"

#include <string_view>
#include <vector>

namespace troupe::log {

/// As `write`, for audit records: never rate-limited, and a blocked output buffers more of them.
void write_unlimited(level at, std::string_view message, const std::vector<field>& with,
                     place from = place::current());

} // namespace troupe::log
