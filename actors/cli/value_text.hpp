#pragma once

#include "actors/runtime/text/go_boolean.hpp"

#include <charconv>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>
#include <vector>

/// Parses the values of flags. Nothing here throws.
namespace troupe::cli {

/// Parses all of `text` as a decimal number, without spaces or a plus sign.
template <class Number>
std::optional<Number> parse_number(std::string_view text) {
  Number result = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), result);
  if (error != std::errc{} || end != text.data() + text.size())
    return std::nullopt;
  return result;
}

struct go_unsigned {
  std::uint64_t value = 0;
  /// None, `invalid_argument` or `result_out_of_range`.
  std::errc error = {};
};

/// As Go's strconv.ParseUint. With base 0, the prefix 0x, 0o, 0b or 0 selects the base, and
/// underscores may separate digits.
go_unsigned parse_go_unsigned(std::string_view text, int base);

/// As in Go: 0x, 0o, 0b or a leading 0 select the base, and underscores may separate digits.
std::optional<std::int64_t> parse_integer(std::string_view text);
std::optional<std::uint64_t> parse_count(std::string_view text);

/// A count, or a decimal number with a unit: B, or k, M, G or T with an optional B, i or iB. Units
/// are powers of 1024 in either case. A fraction of a byte is dropped.
std::optional<std::uint64_t> parse_bytes(std::string_view text);
std::optional<std::int64_t> parse_signed_bytes(std::string_view text);

using troupe::parse_boolean;

/// Splits at commas. Drops whitespace around a part, and empty parts.
std::vector<std::string> split_list(std::string_view text);

} // namespace troupe::cli
