#pragma once

#include "actors/runtime/log/log.hpp"

#include <string_view>
#include <vector>

namespace troupe::log {

/// As `write`, but never rate-limited: for audit records, of which none may be dropped.
void write_unlimited(level at, std::string_view message, const std::vector<field>& with,
                     place from = place::current());

} // namespace troupe::log
