#pragma once

#include <string>
#include <string_view>

namespace troupe::cli {

/// Quotes `text` for a POSIX shell, if it needs that.
inline std::string shell_word(std::string_view text) {
  constexpr std::string_view plain =
    "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-+.,:/=@";
  // zsh expands a word that begins with "=".
  if (!text.empty() && text.front() != '='
      && text.find_first_not_of(plain) == std::string_view::npos)
    return std::string{text};
  std::string result = "'";
  for (const char c : text)
    result += c == '\'' ? std::string{"'\\''"} : std::string{c};
  return result + "'";
}

} // namespace troupe::cli
