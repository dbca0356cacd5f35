#include "actors/sim/core/script_text.hpp"

#include <fmt/format.h>
#include <string>

namespace troupe::sim {

namespace {

/// Drops a byte order mark, and makes line ends and the no-break spaces of pasted text plain.
std::string normalize_script(std::string_view text) {
  if (text.find('\0') != std::string_view::npos)
    throw fault_text_error{"the fault script is not UTF-8 text; save it as UTF-8"};
  if (text.starts_with("\xef\xbb\xbf"))
    text.remove_prefix(3);
  std::string result;
  for (; !text.empty(); text.remove_prefix(1)) {
    if (text.starts_with("\xc2\xa0")) {
      text.remove_prefix(1);
      result += ' ';
    } else if (!text.starts_with("\r\n")) {
      result += text.front() == '\r' ? '\n' : text.front();
    }
  }
  return result;
}

} // namespace

void for_each_script_entry(std::string_view text,
                           const std::function<void(const script_entry&)>& read) {
  const auto plain = normalize_script(text);
  std::size_t line_number = 0;
  for (const auto line : split_at(plain, "\n")) {
    ++line_number;
    const auto entries = split_at(line.substr(0, line.find('#')), ";");
    for (std::size_t index = 0; index < entries.size(); ++index) {
      auto words = split_at(entries[index], " \t");
      std::erase(words, std::string_view{});
      if (words.empty())
        continue;
      if (words.size() == 1)
        words.emplace_back();
      try {
        read({.at = words[0], .kind = words[1], .fields = std::span{words}.subspan(2)});
      } catch (const std::invalid_argument& error) {
        const auto entry = entries.size() > 1 ? fmt::format(", fault {}", index + 1) : "";
        throw fault_text_error{fmt::format("line {}{}: {}", line_number, entry, error.what())};
      }
    }
  }
}

std::vector<std::string_view> split_at(std::string_view text, std::string_view separators) {
  std::vector<std::string_view> parts;
  for (;;) {
    const auto end = text.find_first_of(separators);
    parts.push_back(text.substr(0, end));
    if (end == std::string_view::npos)
      return parts;
    text.remove_prefix(end + 1);
  }
}

} // namespace troupe::sim
