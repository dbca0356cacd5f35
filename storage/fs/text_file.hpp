// Reads the small files that people write: settings, keys, passwords and scripts. Their text is
// UTF-8, with or without a byte order mark. An error gives the cause; the caller adds the file's
// name and the flag that it came from.

#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace troupe {

/// Returns the bytes of a file, which may be a pipe.
/// @throws std::system_error if it cannot be read, std::range_error if it exceeds `max_mib`.
std::string read_small_file(const std::string& path, std::size_t max_mib = 1);

std::string_view without_byte_order_mark(std::string_view text);

/// Whether `bytes` start with the mark of UTF-16, or have a zero byte, as UTF-16 and UTF-32 do.
bool is_wide_or_binary(std::string_view bytes);

/// Returns the text with LF line ends and without byte order marks. Files that were joined may have
/// a mark at the start of any line. @throws std::range_error if `is_wide_or_binary`.
std::string decode_text(std::string_view bytes);

/// @throws as `read_small_file` and `decode_text`.
std::string read_text_file(const std::string& path);

/// Returns the first line of a password file. @throws std::range_error if it is empty or not text.
std::string parse_password(std::string_view bytes);

} // namespace troupe
