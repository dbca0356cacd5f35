#pragma once

#include "apps/troupe/flags/flag_set.hpp"

#include <string>

namespace troupe::options {

/// The first lines of --help, as also shown after a command line that cannot be read.
std::string usage_text();

/// All of --help: every flag by group with its preset and what we do with it.
std::string help_text();

/// The usage of `troupe relay` and `troupe grpc-proxy start`.
std::string relay_usage_text();

/// The --help of one of these two commands.
std::string relay_help_text(const flag_set& flags);

/// The --help of `troupe gateway start`.
std::string gateway_help_text();

} // namespace troupe::options
