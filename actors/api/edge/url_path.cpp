#include "actors/api/edge/url_path.hpp"

#include <cctype>
#include <charconv>
#include <filesystem>

namespace troupe {

std::string decode_unreserved(std::string_view path) {
  constexpr std::size_t escape_size = 3;
  std::string result;
  auto rest = path;
  for (auto at = rest.find('%'); at != std::string_view::npos; at = rest.find('%')) {
    const auto escape = rest.substr(at, escape_size);
    const auto* end = escape.data() + escape.size();
    unsigned char byte = 0;
    if (escape.size() < escape_size || std::from_chars(&escape[1], end, byte, 16).ptr != end)
      return std::string{path};
    result.append(rest.substr(0, at));
    if (std::isalnum(byte) != 0 || byte == '-' || byte == '.' || byte == '_' || byte == '~')
      result += static_cast<char>(byte);
    else
      result += escape;
    rest.remove_prefix(at + escape_size);
  }
  return result.append(rest);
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

} // namespace troupe
