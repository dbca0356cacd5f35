#pragma once

#include <stdexcept>

namespace troupe::cli {

/// A bad command line. The text is one line, and says what would be right.
struct usage_error : std::invalid_argument {
  using std::invalid_argument::invalid_argument;
};

} // namespace troupe::cli
