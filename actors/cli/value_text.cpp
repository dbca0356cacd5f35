#include "actors/cli/value_text.hpp"

#include <algorithm>
#include <boost/algorithm/string/case_conv.hpp>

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

/// Applies `parse_magnitude` to the text after an optional sign.
template <class Parse>
std::optional<std::int64_t> parse_signed(std::string_view text, Parse parse_magnitude) {
  if (text.starts_with("-+"))
    return std::nullopt;
  const bool negative = text.starts_with('-');
  const auto magnitude = parse_magnitude(text.substr(negative ? 1 : 0));
  if (!magnitude || *magnitude > (std::uint64_t{1} << 63) - (negative ? 0 : 1))
    return std::nullopt;
  return static_cast<std::int64_t>(negative ? 0 - *magnitude : *magnitude);
}

/// Returns the number of bytes in a unit such as "MiB".
std::optional<std::uint64_t> unit_bytes(std::string unit) {
  boost::algorithm::to_lower(unit);
  if (unit == "b")
    return 1;
  std::uint64_t bytes = 1;
  for (const std::string letter : {"k", "m", "g", "t"}) {
    bytes *= 1024;
    if (unit == letter || unit == letter + "b" || unit == letter + "i" || unit == letter + "ib")
      return bytes;
  }
  return std::nullopt;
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

std::optional<std::int64_t> parse_integer(std::string_view text) {
  return parse_signed(text, parse_count);
}

std::optional<std::uint64_t> parse_count(std::string_view text) {
  if (text.starts_with('+'))
    text.remove_prefix(1);
  auto number = parse_go_unsigned(text, 0);
  // 08 and 09 are decimal, as in etcd's configuration file.
  if (number.error != std::errc{} && text.starts_with('0') && text.find("__") == text.npos)
    number = parse_go_unsigned(text.substr(std::min(text.find_first_not_of("0_"), text.size())), 0);
  return number.error == std::errc{} ? std::optional{number.value} : std::nullopt;
}

std::optional<std::uint64_t> parse_bytes(std::string_view text) {
  if (const auto count = parse_count(text))
    return count;
  const auto digits = text.substr(0, text.find_first_not_of("0123456789."));
  text.remove_prefix(digits.size());
  const auto number = parse_number<double>(digits);
  const auto unit = unit_bytes(std::string{text.substr(text.starts_with(' ') ? 1 : 0)});
  if (!number || !unit)
    return std::nullopt;
  const auto bytes = *number * static_cast<double>(*unit);
  return bytes < 0x1p64 ? std::optional{static_cast<std::uint64_t>(bytes)} : std::nullopt;
}

std::optional<std::int64_t> parse_signed_bytes(std::string_view text) {
  return parse_signed(text, parse_bytes);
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
