#include "actors/sim/core/script_text.hpp"

#include "storage/fs/text_file.hpp"

#include <boost/algorithm/string/replace.hpp>
#include <fmt/format.h>
#include <stdexcept>
#include <string>

namespace troupe::sim {

namespace {

/// Also replaces the no-break spaces of pasted text.
std::string normalize_script(std::string_view text) try {
  return boost::algorithm::replace_all_copy(decode_text(text), "\xc2\xa0", " ");
} catch (const std::range_error& error) {
  throw fault_text_error{error.what()};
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
