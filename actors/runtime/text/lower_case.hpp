#pragma once

#include <string>
#include <string_view>

namespace troupe {

/// Returns `text` with its ASCII letters in lower case, whatever the locale is.
inline std::string lower_case(std::string_view text) {
  std::string result{text};
  for (auto& c : result)
    if (c >= 'A' && c <= 'Z')
      c = static_cast<char>(c - 'A' + 'a');
  return result;
}

} // namespace troupe
