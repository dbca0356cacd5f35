#pragma once

#include <algorithm>
#include <array>
#include <charconv>
#include <chrono>
#include <cstdint>
#include <optional>
#include <string_view>

namespace troupe {

namespace go_duration_detail {

struct duration_unit {
  std::string_view name;
  std::int64_t nanoseconds;
};

inline constexpr auto duration_units = std::to_array<duration_unit>({
  {"ns", 1},
  {"us", 1'000},
  {"µs", 1'000},
  {"μs", 1'000},
  {"ms", 1'000'000},
  {"s", 1'000'000'000},
  {"m", 60'000'000'000},
  {"h", 3'600'000'000'000},
});

/// Removes a term such as "1.5h" from the front of `text` and adds it to `total`. Returns false if
/// the term is malformed or the sum overflows.
inline bool take_duration_part(std::string_view& text, std::int64_t& total) {
  auto number_end = std::min(text.find_first_not_of("0123456789."), text.size());
  auto number = text.substr(0, number_end);
  text.remove_prefix(number_end);
  auto unit_end = std::min(text.find_first_of("0123456789."), text.size());
  auto unit = std::ranges::find(duration_units, text.substr(0, unit_end), &duration_unit::name);
  text.remove_prefix(unit_end);
  if (unit == duration_units.end() || number.find_first_not_of('.') == number.npos)
    return false;
  auto dot = number.find('.');
  auto whole = number.substr(0, dot);
  auto fraction = dot == number.npos ? std::string_view{} : number.substr(dot + 1);
  std::int64_t count = 0;
  if (!whole.empty()
      && std::from_chars(whole.data(), whole.data() + whole.size(), count).ec != std::errc{})
    return false;
  if (__builtin_mul_overflow(count, unit->nanoseconds, &count)
      || __builtin_add_overflow(total, count, &total))
    return false;
  long double part = 0;
  long double scale = static_cast<long double>(unit->nanoseconds) / 10;
  for (char digit : fraction) {
    if (digit == '.')
      return false;
    part += (digit - '0') * scale;
    scale /= 10;
  }
  return !__builtin_add_overflow(total, static_cast<std::int64_t>(part + 1e-6L), &total);
}

} // namespace go_duration_detail

/// Parses a Go duration: a signed sum of decimal numbers with a unit each (ns, us, µs, ms, s, m,
/// h), such as "1h30m", "-1.5s" or "0".
inline std::optional<std::chrono::nanoseconds> parse_duration(std::string_view text) {
  bool negative = text.starts_with('-');
  if (negative || text.starts_with('+'))
    text.remove_prefix(1);
  if (text == "0")
    return std::chrono::nanoseconds{0};
  if (text.empty())
    return std::nullopt;
  std::int64_t total = 0;
  while (!text.empty())
    if (!go_duration_detail::take_duration_part(text, total))
      return std::nullopt;
  return std::chrono::nanoseconds{negative ? -total : total};
}

} // namespace troupe
