#pragma once

#include <string>
#include <string_view>

namespace troupe::lab::detail {

/// Escapes control characters and indents further lines, so that a user's text can neither drive
/// the terminal nor pass for a heading of a report.
std::string printable_text(std::string_view text);

} // namespace troupe::lab::detail
