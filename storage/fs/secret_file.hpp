#pragma once

#include <algorithm>
#include <cerrno>
#include <fstream>
#include <stdexcept>
#include <string>
#include <string_view>
#include <system_error>

namespace troupe {

/// Reads a file of keys or credentials, which may be a pipe.
/// @throws std::system_error if it cannot be read, std::range_error if it is larger than 1 MiB.
inline std::string read_secret_file(const std::string& path) {
  constexpr std::size_t max_bytes = 1 << 20;
  std::ifstream file{path, std::ios::binary};
  std::string text;
  for (char c = 0; file.get(c); text += c)
    if (text.size() == max_bytes)
      throw std::range_error{"it is larger than 1 MiB"};
  if (!file.eof())
    throw std::system_error{errno, std::generic_category()};
  return text;
}

/// Returns the first line of a password file's content, without a byte order mark.
/// @throws std::range_error if the line is empty or not text.
inline std::string parse_password(std::string line) {
  line.resize(std::min(line.size(), line.find_first_of("\r\n")));
  if (line.starts_with("\xff\xfe") || line.starts_with("\xfe\xff") || line.contains('\0'))
    throw std::range_error{"the file is UTF-16 or binary; save it as UTF-8"};
  if (constexpr std::string_view mark = "\xef\xbb\xbf"; line.starts_with(mark))
    line.erase(0, mark.size());
  if (line.empty())
    throw std::range_error{"the first line is empty"};
  return line;
}

/// @throws as `read_secret_file` and `parse_password`.
inline std::string read_password_file(const std::string& path) {
  return parse_password(read_secret_file(path));
}

} // namespace troupe
