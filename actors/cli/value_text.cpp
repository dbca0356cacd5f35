#include "actors/cli/value_text.hpp"

#include <algorithm>

namespace troupe::cli {

namespace {

/// Removes the prefix 0x, 0o or 0b from `digits`, and returns their base.
int take_base_prefix(std::string& digits) {
  if (digits.size() < 2 || digits[0] != '0')
    return 10;
  for (const auto& [letters, base] : {std::pair{"xX", 16}, {"oO", 8}, {"bB", 2}}) {
    if (digits[1] == letters[0] || digits[1] == letters[1]) {
      digits.erase(0, 2);
      return base;
    }
  }
  return 8;
}

} // namespace

go_unsigned parse_go_unsigned(std::string_view text, int base) {
  std::string digits{text};
  if (base == 0) {
    if (text.starts_with('_') || text.ends_with('_') || text.find("__") != text.npos)
      return {0, std::errc::invalid_argument};
    base = take_base_prefix(digits);
    std::erase(digits, '_');
  }
  std::uint64_t value = 0;
  const auto* last = digits.data() + digits.size();
  const auto [end, error] = std::from_chars(digits.data(), last, value, base);
  return {value, end == last ? error : std::errc::invalid_argument};
}

std::optional<bool> parse_boolean(std::string_view text) {
  for (std::string_view yes : {"1", "t", "T", "true", "TRUE", "True"})
    if (text == yes)
      return true;
  for (std::string_view no : {"0", "f", "F", "false", "FALSE", "False"})
    if (text == no)
      return false;
  return std::nullopt;
}

std::vector<std::string> split_list(std::string_view text) {
  std::vector<std::string> result;
  while (!text.empty()) {
    auto comma = std::min(text.find(','), text.size());
    auto part = text.substr(0, comma);
    auto first = part.find_first_not_of(" \t\r\n");
    if (first != part.npos)
      result.emplace_back(part.substr(first, part.find_last_not_of(" \t\r\n") - first + 1));
    text.remove_prefix(std::min(comma + 1, text.size()));
  }
  return result;
}

} // namespace troupe::cli
