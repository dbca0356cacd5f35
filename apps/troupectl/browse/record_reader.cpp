#include "apps/troupectl/browse/record_reader.hpp"

#include "actors/runtime/text/base64.hpp"
#include "apps/troupectl/text/safe_text.hpp"
#include "storage/fs/text_file.hpp"

#include <streambuf>
#include <utility>

namespace troupe::ctl {

namespace {

constexpr std::size_t max_line_bytes = 256 << 20;

/// Returns `line` without a byte order mark and without blanks at its ends.
std::string_view record_text(std::string_view line) {
  line = without_byte_order_mark(line);
  const auto first = line.find_first_not_of(" \t");
  if (first == line.npos)
    return {};
  return line.substr(first, line.find_last_not_of(" \t") + 1 - first);
}

/// @throws bad_line if `start`, the first line that is not blank, belongs to another format.
void refuse_other_formats(std::string_view start) {
  if (start.starts_with("\x1f\x8b"))
    throw bad_line("the input is compressed with gzip; decompress it with zcat");
  if (is_wide_or_binary(start.substr(0, 2)))
    throw bad_line("the input is UTF-16 or UTF-32, not UTF-8; convert it, for example with "
                   "iconv -f UTF-16 -t UTF-8");
  if (start.starts_with('['))
    throw bad_line("the input is a JSON array, not one object per line; convert it with "
                   "jq -c '.[]'");
  if (start.starts_with('{')
      && (start.size() == 1 || (start.ends_with(',') && !start.ends_with("},"))))
    throw bad_line("the record does not end on this line, but each line must be one JSON object; "
                   "convert indented JSON with jq -c .");
}

} // namespace

std::optional<exported_key> record_reader::next() {
  for (std::string buffer; read_line(buffer);) {
    const auto text = record_text(buffer);
    if (line_ < first_line_ || text.empty())
      continue;
    if (!std::exchange(has_record_, true))
      refuse_other_formats(text);
    auto record = parse_json_line(text, base64_);
    if (!base64_ && all_base64_)
      look_for_base64(record);
    return record;
  }
  return std::nullopt;
}

bool record_reader::read_line(std::string& text) {
  constexpr int end = std::char_traits<char>::eof();
  text.clear();
  int byte = input_.sbumpc();
  if (after_carriage_return_ && byte == '\n') {
    ++bytes_read_;
    byte = input_.sbumpc();
  }
  if (byte == end)
    return false;
  ++line_;
  for (; byte != end && byte != '\n' && byte != '\r'; byte = input_.sbumpc()) {
    if (text.size() == max_line_bytes)
      throw bad_line("longer than 256 MiB");
    text += static_cast<char>(byte);
  }
  after_carriage_return_ = byte == '\r';
  bytes_read_ += static_cast<std::int64_t>(text.size()) + (byte == end ? 0 : 1);
  return true;
}

void record_reader::look_for_base64(const exported_key& record) {
  const auto key = decode_canonical_base64(record.key);
  all_base64_ = key && decode_canonical_base64(record.value);
  // A word such as "user" is valid base64 too, but has no padding and decodes to binary data.
  if (key && (record.key.ends_with('=') || is_safe(*key)))
    has_encoded_key_ = true;
}

} // namespace troupe::ctl
