#include "apps/troupectl/text/go_text.hpp"

#include "actors/cli/value_text.hpp"
#include "actors/runtime/text/utf8.hpp"

#include <array>
#include <cmath>
#include <fmt/format.h>
#include <limits>

namespace troupe::ctl::go {

namespace {

/// The letters that may follow a backslash, and the characters that they stand for.
constexpr std::string_view escape_letters = "abfnrtv\\\"";
constexpr std::string_view escape_meanings = "\a\b\f\n\r\t\v\\\"";

/// The value of one digit in any base up to 36; 255 if it is none.
int digit_value(char c) {
  if (c >= '0' && c <= '9')
    return c - '0';
  if (c >= 'a' && c <= 'z')
    return c - 'a' + 10;
  if (c >= 'A' && c <= 'Z')
    return c - 'A' + 10;
  return 255;
}

/// What strconv.IsPrint says, without its table of unassigned code points: control characters,
/// separators other than the blank, format characters, surrogates and private use are not printed.
bool is_printable(char32_t code) {
  if (code < 0x20 || code == 0x7f)
    return false;
  if (code < 0x7f)
    return true;
  if (code < 0xa1 || code == 0xad)
    return false;
  struct range {
    char32_t first, last;
  };
  static constexpr std::array<range, 16> hidden{{{0x600, 0x605},
                                                 {0x61c, 0x61c},
                                                 {0x6dd, 0x6dd},
                                                 {0x70f, 0x70f},
                                                 {0x1680, 0x1680},
                                                 {0x180e, 0x180e},
                                                 {0x2000, 0x200f},
                                                 {0x2028, 0x202f},
                                                 {0x205f, 0x206f},
                                                 {0x3000, 0x3000},
                                                 {0xd800, 0xf8ff},
                                                 {0xfeff, 0xfeff},
                                                 {0xfff0, 0xfffb},
                                                 {0xfffe, 0xffff},
                                                 {0xe0000, 0xe00ff},
                                                 {0xe01f0, 0x10ffff}}};
  for (const auto& one : hidden)
    if (code >= one.first && code <= one.last)
      return false;
  return (code & 0xfffe) != 0xfffe;
}

} // namespace

std::string quote(std::string_view text) {
  std::string out = "\"";
  while (!text.empty()) {
    auto next = first_character(text);
    const std::uint32_t code = next.code;
    if (const auto known = escape_meanings.find(text[0]); known != std::string_view::npos)
      out.append({'\\', escape_letters[known]});
    else if (!next.valid || code < ' ' || code == 0x7f)
      out += escaped_hex(text.substr(0, 1));
    else if (is_printable(code))
      out += text.substr(0, next.length);
    else
      out += code < 0x10000 ? fmt::format("\\u{:04x}", code) : fmt::format("\\U{:08x}", code);
    text.remove_prefix(next.length);
  }
  return out + '"';
}

namespace {

/// One escape behind its backslash, as in a Go string literal; false if it is none.
bool read_escape(std::string_view text, std::size_t& at, std::string& out) {
  if (at == text.size())
    return false;
  auto c = text[at++];
  auto number = [&](int digits, int base, char32_t& value) {
    value = 0;
    for (int i = 0; i < digits; ++i, ++at) {
      if (at == text.size() || digit_value(text[at]) >= base)
        return false;
      value = value * base + digit_value(text[at]);
    }
    return true;
  };
  if (auto known = escape_letters.find(c); known != std::string_view::npos) {
    out += escape_meanings[known];
    return true;
  }
  char32_t value = 0;
  if (c == 'x' || (c >= '0' && c <= '7')) {
    if (c != 'x')
      --at;
    if (!(c == 'x' ? number(2, 16, value) : number(3, 8, value)) || value > 255)
      return false;
    out += static_cast<char>(value);
    return true;
  }
  if ((c != 'u' && c != 'U') || !number(c == 'u' ? 4 : 8, 16, value) || value > 0x10ffff
      || (value >= 0xd800 && value <= 0xdfff))
    return false;
  append_utf8(out, value);
  return true;
}

} // namespace

unquoted unquote_prefix(std::string_view text) {
  unquoted result;
  if (text.starts_with('`')) {
    auto end = text.find('`', 1);
    if (end == text.npos)
      return {};
    return {std::string{text.substr(1, end - 1)}, true, end + 1};
  }
  if (!text.starts_with('"'))
    return {};
  for (std::size_t at = 1; at < text.size();) {
    auto c = text[at++];
    if (c == '"') {
      result.valid = true;
      result.length = at;
      return result;
    }
    if (c == '\n' || (c == '\\' && !read_escape(text, at, result.text)))
      return {};
    if (c != '\\')
      result.text += c;
  }
  return {};
}

namespace {

std::string problem(const char* function, std::string_view text, std::errc error) {
  if (error == std::errc{})
    return {};
  auto why = error == std::errc::invalid_argument ? "invalid syntax" : "value out of range";
  return std::string{"strconv."} + function + ": parsing " + quote(text) + ": " + why;
}

} // namespace

parsed_number<std::uint64_t> parse_uint(std::string_view text, int base) {
  const auto [value, error] = cli::parse_go_unsigned(text, base);
  return {value, problem("ParseUint", text, error)};
}

parsed_number<std::int64_t> parse_int(std::string_view text, int base) {
  auto digits = text;
  bool negative = text.starts_with('-');
  if (negative || text.starts_with('+'))
    digits.remove_prefix(1);
  auto [magnitude, error] = cli::parse_go_unsigned(digits, base);
  constexpr auto greatest = static_cast<std::uint64_t>(std::numeric_limits<std::int64_t>::max());
  if (error == std::errc{} && magnitude > greatest + (negative ? 1 : 0))
    error = std::errc::result_out_of_range;
  if (error != std::errc{})
    return {0, problem("ParseInt", text, error)};
  return {static_cast<std::int64_t>(negative ? 0 - magnitude : magnitude), {}};
}

namespace {

/// `amount` in units of `unit`, with as many decimals as it needs.
std::string with_fraction(std::uint64_t amount, std::uint64_t unit, int digits) {
  auto text = std::to_string(amount / unit);
  auto rest = amount % unit;
  if (rest == 0)
    return text;
  auto decimals = std::to_string(rest);
  decimals.insert(0, digits - decimals.size(), '0');
  return text + "." + decimals.substr(0, decimals.find_last_not_of('0') + 1);
}

} // namespace

std::string duration(std::chrono::nanoseconds span) {
  auto left = static_cast<std::uint64_t>(span.count() < 0 ? -span.count() : span.count());
  std::string sign = span.count() < 0 ? "-" : "";
  if (left == 0)
    return "0s";
  if (left < 1'000)
    return sign + std::to_string(left) + "ns";
  if (left < 1'000'000)
    return sign + with_fraction(left, 1'000, 3) + "µs";
  if (left < 1'000'000'000)
    return sign + with_fraction(left, 1'000'000, 6) + "ms";
  constexpr std::uint64_t minute = 60'000'000'000;
  auto seconds = with_fraction(left % minute, 1'000'000'000, 9) + "s";
  auto minutes = left / minute;
  if (minutes == 0)
    return sign + seconds;
  if (minutes < 60)
    return sign + std::to_string(minutes) + "m" + seconds;
  return sign + std::to_string(minutes / 60) + "h" + std::to_string(minutes % 60) + "m" + seconds;
}

std::string hex(std::uint64_t value, int width) {
  return fmt::format("{:0{}x}", value, width);
}

std::string escaped_hex(std::string_view bytes) {
  std::string out;
  for (unsigned char c : bytes)
    out += fmt::format("\\x{:02x}", c);
  return out;
}

std::string human_bytes(std::uint64_t bytes) {
  if (bytes < 10)
    return std::to_string(bytes) + " B";
  constexpr std::array<const char*, 7> units{"B", "kB", "MB", "GB", "TB", "PB", "EB"};
  auto unit = static_cast<std::size_t>(std::floor(std::log(bytes) / std::log(1000)));
  auto value = std::floor(static_cast<double>(bytes) / std::pow(1000, unit) * 10 + 0.5) / 10;
  return fmt::format("{:.{}f} {}", value, value < 10 ? 1 : 0, units[unit]);
}

} // namespace troupe::ctl::go
