#include "actors/runtime/text/base64.hpp"

#include <boost/beast/core/detail/base64.hpp>
#include <openssl/evp.h>

namespace troupe {

void append_base64(std::string& to, std::string_view bytes) {
  const auto at = to.size();
  // EVP_EncodeBlock adds a terminating zero, which lands on the string's own.
  to.resize(at + base64_size(bytes));
  EVP_EncodeBlock(reinterpret_cast<unsigned char*>(to.data() + at),
                  reinterpret_cast<const unsigned char*>(bytes.data()),
                  static_cast<int>(bytes.size()));
}

std::string encode_base64(std::string_view bytes) {
  std::string text;
  append_base64(text, bytes);
  return text;
}

std::optional<std::string> decode_base64(std::string_view text) {
  namespace base64 = boost::beast::detail::base64;
  if (text.size() % 4 != 0)
    return std::nullopt;
  std::string bytes(base64::decoded_size(text.size()), '\0');
  const auto [written, read] = base64::decode(bytes.data(), text.data(), text.size());
  if (text.find_first_not_of('=', read) != std::string_view::npos)
    return std::nullopt;
  bytes.resize(written);
  return bytes;
}

std::optional<std::string> decode_canonical_base64(std::string_view text) {
  auto bytes = decode_base64(text);
  if (bytes && encode_base64(*bytes) != text)
    bytes.reset();
  return bytes;
}

std::string encode_unpadded_base64(std::string_view bytes) {
  auto text = encode_base64(bytes);
  std::erase(text, '=');
  return text;
}

std::optional<std::string> decode_unpadded_base64(std::string_view text) {
  if (text.contains('='))
    return std::nullopt;
  return decode_canonical_base64(std::string{text} + std::string((4 - text.size() % 4) % 4, '='));
}

} // namespace troupe
