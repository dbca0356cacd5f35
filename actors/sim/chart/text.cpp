#include "actors/sim/chart/text.hpp"

#include "actors/runtime/text/utf8.hpp"

#include <algorithm>
#include <chrono>
#include <fmt/format.h>

namespace troupe::sim::chart {

namespace {

bool is_printable(char32_t code) {
  const bool control = (code < 0x20 && code != '\n') || (code >= 0x7f && code < 0xa0);
  const bool changes_direction =
    (code >= 0x2028 && code <= 0x202e) || (code >= 0x2066 && code <= 0x2069);
  return !control && !changes_direction && code != 0xfffe && code != 0xffff;
}

/// East Asian scripts and emoji take two columns.
int columns_of(utf8_character shown) {
  return shown.code >= 0x2e80 ? 2 : 1;
}

/// Returns the length in bytes of the longest prefix that fits.
std::size_t fitting_bytes(std::string_view text, int columns) {
  std::size_t bytes = 0;
  while (bytes < text.size()) {
    const auto next = first_character(text.substr(bytes));
    columns -= columns_of(next);
    if (columns < 0)
      break;
    bytes += next.length;
  }
  return bytes;
}

/// Returns the position of the first `wanted` outside of brackets and quotes.
std::size_t find_unnested(std::string_view text, char wanted) {
  int depth = 0;
  bool quoted = false;
  for (std::size_t i = 0; i < text.size(); ++i) {
    const char next = text[i];
    if (next == '"')
      quoted = !quoted;
    else if (quoted)
      i += next == '\\' ? 1 : 0;
    else if (next == wanted && depth == 0)
      return i;
    else if (next == '(' || next == '[' || next == '{')
      ++depth;
    else if (next == ')' || next == ']' || next == '}')
      --depth;
  }
  return std::string_view::npos;
}

bool is_named(std::string_view field) {
  return find_unnested(field, '=') != std::string_view::npos;
}

} // namespace

std::string printable(std::string_view text) {
  std::string result;
  while (!text.empty()) {
    const auto next = first_character(text);
    const auto bytes = text.substr(0, next.length);
    if (is_printable(next.code)) {
      result += bytes;
    } else {
      for (const char byte : bytes)
        result += fmt::format("\\x{:02x}", static_cast<unsigned char>(byte));
    }
    text.remove_prefix(next.length);
  }
  return result;
}

std::string escape_markup(std::string_view text) {
  std::string result;
  for (const char next : printable(text)) {
    if (next == '<')
      result += "&lt;";
    else if (next == '>')
      result += "&gt;";
    else if (next == '&')
      result += "&amp;";
    else
      result += next;
  }
  return result;
}

int columns_of(std::string_view text) {
  int columns = 0;
  while (!text.empty()) {
    const auto next = first_character(text);
    columns += columns_of(next);
    text.remove_prefix(next.length);
  }
  return columns;
}

std::string shorten(std::string_view text, int columns) {
  auto line = printable(text);
  std::ranges::replace(line, '\n', ' ');
  if (fitting_bytes(line, columns) == line.size())
    return line;
  return line.substr(0, fitting_bytes(line, columns - 1)) + "…";
}

std::vector<std::string> wrap(std::string_view text, int columns, std::size_t max_lines) {
  const auto whole = printable(text);
  std::vector<std::string> lines;
  std::string_view rest = whole;
  while (!rest.empty() && lines.size() + 1 < max_lines) {
    auto end = std::min(fitting_bytes(rest, columns), rest.find('\n'));
    if (end < rest.size() && rest[end] != '\n') {
      if (const auto space = rest.rfind(' ', end); space != std::string_view::npos && space > 0)
        end = space;
      else if (const auto mark = rest.substr(0, end).find_last_of("=(/");
               mark != std::string_view::npos)
        end = mark + 1;
    }
    lines.emplace_back(rest.substr(0, end));
    rest.remove_prefix(end);
    if (rest.starts_with(' ') || rest.starts_with('\n'))
      rest.remove_prefix(1);
  }
  if (!rest.empty())
    lines.push_back(shorten(rest, columns));
  return lines;
}

std::vector<std::string_view> split_fields(std::string_view state) {
  if (const auto open = state.find_first_of("(= "); open < state.size() && state[open] == '(') {
    const auto inside = state.substr(open + 1);
    if (inside.size() > 1 && find_unnested(inside, ')') == inside.size() - 1)
      state = inside.substr(0, inside.size() - 1);
  }
  std::vector<std::string_view> fields;
  while (!state.empty()) {
    const auto end = std::min(find_unnested(state, ','), state.size());
    fields.push_back(state.substr(0, end));
    state.remove_prefix(std::min(state.find_first_not_of(", ", end), state.size()));
  }
  return fields;
}

std::vector<std::string> changed_fields(std::string_view before, std::string_view after) {
  const auto old_fields = split_fields(before);
  const auto fields = split_fields(after);
  if (old_fields.size() != fields.size())
    return {fields.begin(), fields.end()};
  std::vector<std::string> changed;
  for (std::size_t i = 0; i < fields.size(); ++i) {
    const auto field = fields[i];
    if (field == old_fields[i])
      continue;
    const auto value = field.find('=') + 1;
    const auto open = field.find('(');
    const auto inner = split_fields(field.substr(value));
    std::vector<std::string> parts;
    if (value > 0 && open != std::string_view::npos && inner.size() > 1
        && old_fields[i].starts_with(field.substr(0, open + 1))
        && std::ranges::all_of(inner, is_named))
      parts = changed_fields(old_fields[i].substr(value), field.substr(value));
    if (parts.empty() || parts.size() >= inner.size()) {
      changed.emplace_back(field);
    } else {
      for (const auto& part : parts)
        changed.push_back(fmt::format("{}.{}", field.substr(0, value - 1), part));
    }
  }
  return changed;
}

std::string_view message_name(std::string_view label) {
  return label.substr(0, label.find_first_of("( "));
}

std::chrono::milliseconds shown_time(sim_time at) {
  return std::chrono::round<std::chrono::milliseconds>(at);
}

std::string format_time(sim_time at) {
  const auto milliseconds = shown_time(at).count();
  return fmt::format("{}.{:03} s", milliseconds / 1000, milliseconds % 1000);
}

std::string format_span(sim_time span) {
  if (span < std::chrono::seconds{1})
    return fmt::format("{} ms", std::chrono::ceil<std::chrono::milliseconds>(span).count());
  return fmt::format("{:.1f} s", std::chrono::duration<double>(span).count());
}

} // namespace troupe::sim::chart
