#pragma once

#include <boost/locale/utf.hpp>
#include <cstddef>
#include <iterator>
#include <string>
#include <string_view>

namespace troupe {

/// A code point, or one byte that is not valid UTF-8 (RFC 3629).
struct utf8_character {
  /// 0 if not valid.
  char32_t code = 0;
  /// In bytes.
  std::size_t length = 1;
  bool valid = false;
};

/// Decodes the start of `text`, as Go's utf8.DecodeRune does. @pre `text` is not empty.
inline utf8_character first_character(std::string_view text) {
  const auto* end = text.data();
  const auto code = boost::locale::utf::utf_traits<char>::decode(end, text.data() + text.size());
  if (!boost::locale::utf::is_valid_codepoint(code))
    return {};
  return {code, static_cast<std::size_t>(end - text.data()), true};
}

inline bool is_utf8(std::string_view text) {
  while (!text.empty()) {
    const auto next = first_character(text);
    if (!next.valid)
      return false;
    text.remove_prefix(next.length);
  }
  return true;
}

/// @pre `code` is at most U+10FFFF and not a surrogate.
inline void append_utf8(std::string& to, char32_t code) {
  boost::locale::utf::utf_traits<char>::encode(code, std::back_inserter(to));
}

} // namespace troupe
