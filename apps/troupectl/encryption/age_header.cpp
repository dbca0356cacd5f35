#include "apps/troupectl/encryption/age_header.hpp"

#include "actors/runtime/text/base64.hpp"

#include <algorithm>

namespace troupe::ctl::age {

namespace {

/// A shorter line, which may be empty, ends a stanza's body.
constexpr std::size_t body_columns = 64;

void require_syntax(bool valid) {
  if (!valid)
    throw corrupt_file("invalid age header");
}

std::string_view take_line(std::string_view& text) {
  const auto end = text.find('\n');
  require_syntax(end != std::string_view::npos);
  const auto line = text.substr(0, end);
  text.remove_prefix(end + 1);
  return line;
}

stanza take_stanza(std::string_view& text) {
  const auto first_line = take_line(text);
  require_syntax(first_line.starts_with("-> "));
  stanza parsed;
  for (const char each : first_line.substr(2)) {
    require_syntax(each >= ' ' && each <= '~');
    if (each == ' ')
      parsed.arguments.emplace_back();
    else
      parsed.arguments.back() += each;
  }
  require_syntax(std::ranges::count(parsed.arguments, std::string{}) == 0);
  std::string body;
  for (auto columns = body_columns; columns == body_columns;) {
    const auto line = take_line(text);
    columns = line.size();
    require_syntax(columns <= body_columns);
    body += line;
  }
  parsed.body = decode_unpadded(body);
  return parsed;
}

} // namespace

header parse_header(std::string_view start) {
  start = start.substr(0, max_header_bytes);
  require_syntax(is_age_file(start));
  auto rest = start.substr(version_line.size());
  header parsed;
  do
    parsed.stanzas.push_back(take_stanza(rest));
  while (!rest.starts_with("--- "));
  parsed.mac = decode_unpadded(take_line(rest).substr(4));
  parsed.size_bytes = start.size() - rest.size();
  return parsed;
}

std::string header_text(const std::vector<stanza>& stanzas) {
  std::string text{version_line};
  for (const auto& each : stanzas) {
    text += "->";
    for (const auto& argument : each.arguments)
      text += ' ' + argument;
    text += '\n';
    const auto body = encode_unpadded_base64(each.body);
    for (std::size_t at = 0; at <= body.size(); at += body_columns)
      text += body.substr(at, body_columns) + '\n';
  }
  return text + "---";
}

std::string decode_unpadded(std::string_view text) {
  const auto bytes = decode_unpadded_base64(text);
  require_syntax(bytes.has_value());
  return *bytes;
}

} // namespace troupe::ctl::age
