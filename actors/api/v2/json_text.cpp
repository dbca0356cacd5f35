#include "actors/api/v2/json_text.hpp"

#include <algorithm>
#include <chrono>
#include <fmt/format.h>

namespace troupe::v2_http {

namespace {

bool is_plain_in_json(char c) {
  return static_cast<signed char>(c) >= ' ' && c != '"' && c != '\\' && c != '<' && c != '>'
         && c != '&';
}

/// Returns the length of the multi-byte UTF-8 sequence at the start of `text`, or 0 if it is
/// invalid (RFC 3629, section 4).
std::size_t sequence_length(std::string_view text) {
  const auto byte = [text](std::size_t i) { return static_cast<unsigned char>(text[i]); };
  const auto lead = byte(0);
  const std::size_t length = 2U + (lead >= 0xE0 ? 1 : 0) + (lead >= 0xF0 ? 1 : 0);
  if (lead < 0xC2 || lead > 0xF4 || text.size() < length)
    return 0;
  for (std::size_t i = 1; i < length; ++i)
    if ((byte(i) & 0xC0U) != 0x80)
      return 0;
  const bool overlong = (lead == 0xE0 && byte(1) < 0xA0) || (lead == 0xF0 && byte(1) < 0x90);
  const bool surrogate = lead == 0xED && byte(1) > 0x9F;
  const bool too_large = lead == 0xF4 && byte(1) > 0x8F;
  return overlong || surrogate || too_large ? 0 : length;
}

void append_ascii_escape(std::string& to, char c) {
  constexpr std::string_view escaped = "\"\\\n\r\t";
  constexpr std::string_view letters = "\"\\nrt";
  if (const auto i = escaped.find(c); i != std::string_view::npos)
    to.append({'\\', letters[i]});
  else
    to += fmt::format("\\u{:04x}", static_cast<unsigned>(c));
}

/// Appends the first character of `text`, which is not plain ASCII. Returns its length in bytes.
std::size_t append_special(std::string& to, std::string_view text) {
  if (static_cast<unsigned char>(text.front()) < 0x80) {
    append_ascii_escape(to, text.front());
    return 1;
  }
  const auto sequence = text.substr(0, sequence_length(text));
  if (sequence.empty())
    to += "\\ufffd";
  else if (sequence == "\u2028")
    to += "\\u2028";
  else if (sequence == "\u2029")
    to += "\\u2029";
  else
    to += sequence;
  return std::max<std::size_t>(sequence.size(), 1);
}

} // namespace

void append_json_string(std::string& to, std::string_view text) {
  to += '"';
  while (!text.empty()) {
    const auto plain =
      static_cast<std::size_t>(std::ranges::find_if_not(text, is_plain_in_json) - text.begin());
    to += text.substr(0, plain);
    text.remove_prefix(plain);
    if (!text.empty())
      text.remove_prefix(append_special(to, text));
  }
  to += '"';
}

bool is_utf8(std::string_view text) {
  while (!text.empty()) {
    const auto length = static_cast<unsigned char>(text.front()) < 0x80 ? 1 : sequence_length(text);
    if (length == 0)
      return false;
    text.remove_prefix(length);
  }
  return true;
}

std::string rfc3339(std::int64_t unix_ns) {
  namespace chrono = std::chrono;
  constexpr std::int64_t second_ns = 1'000'000'000;
  const auto fraction = (unix_ns % second_ns + second_ns) % second_ns;
  const chrono::sys_seconds time{chrono::floor<chrono::seconds>(chrono::nanoseconds{unix_ns})};
  const auto day = chrono::floor<chrono::days>(time);
  const chrono::year_month_day date{day};
  const chrono::hh_mm_ss of_day{time - day};
  auto result =
    fmt::format("{:04}-{:02}-{:02}T{:02}:{:02}:{:02}", static_cast<int>(date.year()),
                static_cast<unsigned>(date.month()), static_cast<unsigned>(date.day()),
                of_day.hours().count(), of_day.minutes().count(), of_day.seconds().count());
  if (fraction != 0) {
    result += fmt::format(".{:09}", fraction);
    result.resize(result.find_last_not_of('0') + 1);
  }
  return result + 'Z';
}

} // namespace troupe::v2_http
