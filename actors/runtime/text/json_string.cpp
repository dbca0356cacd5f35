#include "actors/runtime/text/json_string.hpp"

#include "actors/runtime/text/utf8.hpp"

#include <algorithm>
#include <fmt/format.h>

namespace troupe {

namespace {

bool is_plain_in_json(char c) {
  return static_cast<signed char>(c) >= ' ' && c != '"' && c != '\\' && c != '<' && c != '>'
         && c != '&';
}

void append_json_escape(std::string& to, char c) {
  constexpr std::string_view escaped = "\"\\\n\r\t";
  constexpr std::string_view letters = "\"\\nrt";
  if (const auto i = escaped.find(c); i != std::string_view::npos)
    to.append({'\\', letters[i]});
  else
    to += fmt::format("\\u{:04x}", static_cast<unsigned>(c));
}

/// Appends the first character of `text`, which is not plain ASCII. Returns its length in bytes.
std::size_t append_json_character(std::string& to, std::string_view text) {
  const auto next = first_character(text);
  if (!next.valid)
    to += "\\ufffd";
  else if (next.code < 0x80)
    append_json_escape(to, text.front());
  else if (next.code == 0x2028)
    to += "\\u2028";
  else if (next.code == 0x2029)
    to += "\\u2029";
  else
    to += text.substr(0, next.length);
  return next.length;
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
      text.remove_prefix(append_json_character(to, text));
  }
  to += '"';
}

} // namespace troupe
