#include "actors/grpc/url_text.hpp"

#include "actors/grpc/grpc_wire.hpp"

#include <algorithm>
#include <charconv>
#include <filesystem>

namespace troupe {

namespace {

/// Removes the text up to the first `separator`, and the separator, from `text`. Returns that text.
std::string_view take_until(std::string_view& text, char separator) {
  const auto result = text.substr(0, text.find(separator));
  text.remove_prefix(std::min(result.size() + 1, text.size()));
  return result;
}

bool is_unreserved(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-'
         || c == '.' || c == '_' || c == '~';
}

/// Decodes `encoded` into `to`, with `plus` for each '+'. If `decodes` is set, it selects the bytes
/// whose escapes are decoded. Returns the first malformed escape, which is empty on success.
std::string_view percent_decode(std::string_view encoded, char plus, std::string& to,
                                bool (*decodes)(char) = nullptr) {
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
    if (decodes == nullptr || decodes(static_cast<char>(byte)))
      to += static_cast<char>(byte);
    else
      to += escape;
    i += 2;
  }
  return {};
}

bool is_plain_in_path(char c) {
  return is_unreserved(c) || std::string_view{"$&+,/:;=@"}.find(c) != std::string_view::npos;
}

} // namespace

std::optional<std::string> decode_path(std::string_view encoded) {
  std::string result;
  if (!percent_decode(encoded, '+', result).empty())
    return std::nullopt;
  return result;
}

std::string decode_unreserved(std::string_view path) {
  std::string result;
  if (path.find('%') == std::string_view::npos
      || !percent_decode(path, '+', result, is_unreserved).empty())
    result = path;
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
  append_percent_encoded(result, path, is_plain_in_path);
  if (!query.empty())
    result += '?';
  append_percent_encoded(result, query, [](char c) { return c > ' ' && c <= '~'; });
  return result;
}

std::optional<http_response> redirect_to_clean_path(const http_request& request) {
  const std::string_view path = request.path;
  const auto contains = [&](std::string_view text) {
    return path.find(text) != std::string_view::npos;
  };
  // The v2 API has its own rules. Browsers take "/\name" and "/\t/name" for another host.
  if (!(contains("//") || contains("/.")) || !path.starts_with('/') || path.starts_with("/v2/")
      || contains("\\") || contains("\t"))
    return std::nullopt;
  const auto clean = std::filesystem::path{path}.lexically_normal().string();
  if (clean == path || clean.starts_with("//"))
    return std::nullopt;
  const auto location = request.query.empty() ? clean : clean + "?" + request.query;
  return http_response{.call = request.call, .status = 307, .headers = {{"Location", location}}};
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
    auto malformed = percent_decode(take_until(text, '='), ' ', result.name);
    if (malformed.empty())
      malformed = percent_decode(text, ' ', result.value);
    if (malformed.empty())
      return result;
    if (error_.empty()) {
      error_ = "invalid URL escape ";
      append_quoted(error_, malformed);
    }
  }
  return std::nullopt;
}

} // namespace troupe
