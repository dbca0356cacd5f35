#pragma once

#include "actors/runtime/text/nearest.hpp"
#include "apps/troupe/flag_set.hpp"

#include <string_view>

namespace troupe::options {

/// Returns the `nearest` name of a flag, without the flags of earlier releases.
std::string_view nearest_flag(std::string_view name, const flag_set& known = server_flags());

} // namespace troupe::options
