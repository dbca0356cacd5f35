#pragma once

#include <span>
#include <string>
#include <vector>

namespace troupe::options {

/// Returns the server's command line, whose first word is the program, with "***" in place of each
/// value that may hold a password or a token.
std::vector<std::string> redacted_arguments(std::span<const std::string> words);

} // namespace troupe::options
