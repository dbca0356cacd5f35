#include "storage/fs/text_file.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdio>
#include <memory>
#include <stdexcept>
#include <system_error>

namespace troupe {

std::string read_small_file(const std::string& path, std::size_t max_mib) {
  const std::unique_ptr<std::FILE, int (*)(std::FILE*)> file{std::fopen(path.c_str(), "rbe"),
                                                             std::fclose};
  std::string bytes;
  std::array<char, 4096> buffer{};
  while (file && std::feof(file.get()) == 0 && std::ferror(file.get()) == 0) {
    bytes.append(buffer.data(), std::fread(buffer.data(), 1, buffer.size(), file.get()));
    if (bytes.size() > max_mib << 20)
      throw std::range_error{"the file is larger than " + std::to_string(max_mib) + " MiB"};
  }
  if (!file || std::ferror(file.get()) != 0)
    throw std::system_error{errno, std::generic_category()};
  return bytes;
}

std::string_view without_byte_order_mark(std::string_view text) {
  constexpr std::string_view mark = "\xef\xbb\xbf";
  return text.substr(text.starts_with(mark) ? mark.size() : 0);
}

bool is_wide_or_binary(std::string_view bytes) {
  return bytes.starts_with("\xff\xfe") || bytes.starts_with("\xfe\xff") || bytes.contains('\0');
}

std::string decode_text(std::string_view bytes) {
  if (is_wide_or_binary(bytes))
    throw std::range_error{"the text is UTF-16, UTF-32 or binary; save it as UTF-8"};
  std::string text;
  while (!bytes.empty()) {
    const auto line = bytes.substr(0, bytes.find_first_of("\r\n"));
    text += without_byte_order_mark(line);
    bytes.remove_prefix(line.size());
    if (!bytes.empty()) {
      text += '\n';
      bytes.remove_prefix(bytes.starts_with("\r\n") ? 2 : 1);
    }
  }
  return text;
}

std::string read_text_file(const std::string& path) {
  return decode_text(read_small_file(path));
}

std::string parse_password(std::string_view bytes) {
  auto line = decode_text(bytes);
  line.resize(std::min(line.size(), line.find('\n')));
  if (line.empty())
    throw std::range_error{"the first line is empty"};
  return line;
}

} // namespace troupe
