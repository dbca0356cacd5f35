#include "actors/api/v2/url.hpp"

#include "actors/api/edge/grpc_wire.hpp"

#include <algorithm>
#include <charconv>
#include <fmt/format.h>
#include <utility>

namespace troupe::v2_http {

namespace {

/// Removes the text up to the first `separator`, and the separator, from `text`. Returns that text.
std::string_view take_until(std::string_view& text, char separator) {
  const auto result = text.substr(0, text.find(separator));
  text.remove_prefix(std::min(result.size() + 1, text.size()));
  return result;
}

/// Decodes `encoded` into `to`, with `plus` for each '+'. Returns the first malformed escape, which
/// is empty on success.
std::string_view unescape(std::string_view encoded, char plus, std::string& to) {
  to.reserve(encoded.size());
  for (std::size_t i = 0; i < encoded.size(); ++i) {
    if (encoded[i] != '%') {
      to += encoded[i] == '+' ? plus : encoded[i];
      continue;
    }
    const auto escape = encoded.substr(i, 3);
    const auto* end = escape.data() + escape.size();
    unsigned char byte = 0;
    if (escape.size() < 3 || std::from_chars(escape.data() + 1, end, byte, 16).ptr != end)
      return escape;
    to += static_cast<char>(byte);
    i += 2;
  }
  return {};
}

template <class Predicate>
void append_escaped(std::string& to, std::string_view text, Predicate is_plain) {
  for (const char c : text)
    to += is_plain(c) ? std::string{c} : fmt::format("%{:02X}", static_cast<unsigned char>(c));
}

bool is_plain_in_path(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9')
         || std::string_view{"-_.~$&+,/:;=@"}.find(c) != std::string_view::npos;
}

} // namespace

std::optional<std::string> decode_path(std::string_view encoded) {
  std::string result;
  if (!unescape(encoded, '+', result).empty())
    return std::nullopt;
  return result;
}

std::string clean_path(std::string_view path) {
  const bool trailing_slash = path.ends_with('/');
  std::string result;
  result.reserve(path.size());
  while (!path.empty()) {
    const auto element = take_until(path, '/');
    if (element == "..")
      result.resize(result.empty() ? 0 : result.rfind('/'));
    else if (!element.empty() && element != ".")
      result.append("/").append(element);
  }
  if (result.empty() || trailing_slash)
    result += '/';
  return result;
}

std::string redirect_target(std::string_view path, std::string_view query) {
  std::string result;
  append_escaped(result, path, is_plain_in_path);
  if (!query.empty())
    result += '?';
  append_escaped(result, query, [](char c) { return c > ' ' && c <= '~'; });
  return result;
}

std::optional<form_reader::field> form_reader::next() {
  while (!rest_.empty()) {
    auto text = take_until(rest_, '&');
    if (text.empty())
      continue;
    if (text.find(';') != std::string_view::npos) {
      error_ = "invalid semicolon separator in query";
      continue;
    }
    field result;
    auto malformed = unescape(take_until(text, '='), ' ', result.name);
    if (malformed.empty())
      malformed = unescape(text, ' ', result.value);
    if (malformed.empty())
      return result;
    if (error_.empty()) {
      error_ = "invalid URL escape ";
      append_quoted(error_, malformed);
    }
  }
  return std::nullopt;
}

} // namespace troupe::v2_http
