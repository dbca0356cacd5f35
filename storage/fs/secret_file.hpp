#pragma once

#include <cerrno>
#include <fstream>
#include <stdexcept>
#include <string>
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

} // namespace troupe
