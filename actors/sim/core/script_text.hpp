// The text of a fault script, for the cluster simulator and the protocol lab.

#pragma once

#include <functional>
#include <span>
#include <stdexcept>
#include <string_view>
#include <vector>

namespace troupe::sim {

/// An invalid script. The message names the line and says what would be right.
class fault_text_error : public std::invalid_argument {
public:
  using std::invalid_argument::invalid_argument;
};

/// One fault as it is written: `MILLISECONDS KIND [FIELD=VALUE ...]`.
struct script_entry {
  std::string_view at;
  /// Empty if the entry has one word only.
  std::string_view kind;
  std::span<const std::string_view> fields;
};

/// Calls `read` for each entry, which is valid during that call. Line ends and `;` separate
/// entries, and `#` starts a comment that runs to the end of the line.
/// @throws fault_text_error, with the entry's position, if `read` throws std::invalid_argument.
void for_each_script_entry(std::string_view text,
                           const std::function<void(const script_entry&)>& read);

/// Splits at each of the characters in `separators`. Keeps empty parts.
std::vector<std::string_view> split_at(std::string_view text, std::string_view separators);

} // namespace troupe::sim
