#include "actors/net/tls/pem.hpp"

#include "actors/runtime/text/base64.hpp"
#include "storage/fs/text_file.hpp"

#include <algorithm>
#include <openssl/err.h>
#include <optional>
#include <utility>

namespace troupe::tls {

namespace {

constexpr std::string_view begin_marker = "-----BEGIN ";
constexpr std::string_view end_marker = "-----END ";
constexpr std::string_view dashes = "-----";

/// Removes the first line from `text`, and returns it without trailing spaces and control bytes.
std::string_view take_line(std::string_view& text) {
  auto line = text.substr(0, text.find('\n'));
  text.remove_prefix(std::min(line.size() + 1, text.size()));
  // OpenSSL drops bytes above 127 as well, such as a pasted no-break space.
  while (!line.empty() && static_cast<signed char>(line.back()) <= ' ')
    line.remove_suffix(1);
  return line;
}

/// `text` reaches from a BEGIN line to the next END line. Returns nothing if the block is damaged.
std::optional<pem_block> decode_block(std::string_view text, int line_number) {
  auto label = take_line(text).substr(begin_marker.size());
  auto line = take_line(text);
  while (line.contains(':')) // headers
    line = take_line(text);
  std::string digits;
  for (; !text.empty(); line = take_line(text))
    digits += line;
  std::erase_if(digits, [](char each) { return each == ' ' || each == '\t' || each == '\r'; });
  auto bytes = decode_base64(digits);
  if (!bytes || base64_size(*bytes) != digits.size() || !label.ends_with(dashes)
      || line != std::string{end_marker}.append(label))
    return std::nullopt;
  label.remove_suffix(dashes.size());
  return pem_block{std::string{label}, std::move(*bytes), line_number};
}

} // namespace

pem_file split_pem(std::string_view text) {
  pem_file result;
  const char* begin = nullptr; // of the open block
  int begin_line = 0;
  for (int number = 1; !text.empty(); ++number) {
    text = without_byte_order_mark(text); // Joined files may have one each.
    const bool is_cut_marker = !text.empty() && begin_marker.starts_with(text);
    const auto line = take_line(text);
    if (line.starts_with(begin_marker) || (is_cut_marker && begin == nullptr)) {
      if (begin != nullptr)
        result.damaged_lines.push_back(begin_line);
      begin = line.data();
      begin_line = number;
    } else if (line.starts_with(end_marker) && (!text.empty() || line.ends_with(dashes))) {
      auto block =
        begin != nullptr ? decode_block({begin, text.begin()}, begin_line) : std::nullopt;
      if (block)
        result.blocks.push_back(std::move(*block));
      else
        result.damaged_lines.push_back(begin != nullptr ? begin_line : number);
      begin = nullptr;
    } else if (begin == nullptr && line.contains(end_marker)) {
      result.damaged_lines.push_back(number); // indented, or all on one line
    }
  }
  if (begin != nullptr) {
    result.damaged_lines.push_back(begin_line);
    result.unfinished.assign(begin, text.begin());
  }
  return result;
}

openssl_ptr<EVP_PKEY> find_private_key(std::string_view text, bool* encrypted) {
  const auto file = split_pem(text);
  const auto first = std::ranges::find_if(
    file.blocks, [](const auto& each) { return (" " + each.label).ends_with(" PRIVATE KEY"); });
  auto result = first != file.blocks.end() ? first->parse(d2i_AutoPrivateKey) : nullptr;
  // OpenSSL's reader recognizes encrypted keys, and knows more key types.
  if (!result)
    result = read_pem(memory_reader(text), PEM_read_bio_PrivateKey, encrypted);
  ERR_clear_error();
  return result;
}

} // namespace troupe::tls
