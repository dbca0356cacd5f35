#include "apps/troupe/value.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <limits>

namespace troupe::options {

namespace {

template <class Number>
std::optional<Number> parse_number(std::string_view text) {
  if (text.starts_with('+') && !text.starts_with("+-"))
    text.remove_prefix(1);
  Number result = 0;
  auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), result);
  if (error != std::errc{} || end != text.data() + text.size())
    return std::nullopt;
  return result;
}

std::string text_before(std::string_view text, std::string_view separator) {
  return std::string{text.substr(0, text.find(separator))};
}

/// Reads "host:port" or "[host]:port"; false if `text` has not this form.
bool parse_host_port(std::string_view text, url& result) {
  auto colon = text.rfind(':');
  if (colon == text.npos)
    return false;
  auto host = text.substr(0, colon);
  auto port = parse_number<std::uint16_t>(text.substr(colon + 1));
  bool bracketed = host.starts_with('[') && host.ends_with(']');
  if (bracketed)
    host = host.substr(1, host.size() - 2);
  if (!port || (!bracketed && host.find(':') != host.npos) || host.find('@') != host.npos
      || host.find_first_of("[]") != host.npos)
    return false;
  result.host = host;
  result.port = *port;
  return true;
}

std::string parse_url(const std::string& text, url& result) {
  result.scheme = text_before(text, ":");
  auto rest = text.substr(std::min(result.scheme.size() + 1, text.size()));
  const bool has_slashes = rest.starts_with("//");
  if (has_slashes)
    rest.erase(0, 2);
  if (result.is_unix()) {
    result.host = rest;
    result.omits_slashes = !has_slashes;
    return rest.empty() ? "URL must name a socket: " + text : "";
  }
  if (!has_slashes || (result.scheme != "http" && result.scheme != "https"))
    return "URL scheme must be http, https, unix, or unixs: " + text;
  if (!parse_host_port(text_before(rest, "/"), result))
    return "URL address does not have the form \"host:port\": " + text;
  if (rest.find_first_of("/?#") != rest.npos)
    return "URL must not contain a path: " + text;
  return {};
}

} // namespace

std::optional<bool> parse_boolean(std::string_view text) {
  for (std::string_view yes : {"1", "t", "T", "true", "TRUE", "True"})
    if (text == yes)
      return true;
  for (std::string_view no : {"0", "f", "F", "false", "FALSE", "False"})
    if (text == no)
      return false;
  return std::nullopt;
}

std::optional<std::int64_t> parse_integer(std::string_view text) {
  return parse_number<std::int64_t>(text);
}

std::optional<std::uint64_t> parse_count(std::string_view text) {
  return parse_number<std::uint64_t>(text);
}

std::optional<std::uint64_t> parse_bytes(std::string_view text) {
  auto number_end = std::min(text.find_first_not_of("0123456789"), text.size());
  auto number = parse_count(text.substr(0, number_end));
  auto suffix = text.substr(number_end);
  int shift = 0;
  if (!suffix.empty()) {
    constexpr std::string_view letters = "kMGT";
    auto letter = letters.find(suffix[0] == 'K' ? 'k' : suffix[0]);
    if (letter == letters.npos
        || (suffix.size() > 1 && suffix.substr(1) != "B" && suffix.substr(1) != "iB"))
      return std::nullopt;
    shift = 10 * (static_cast<int>(letter) + 1);
  }
  if (!number || (*number << shift) >> shift != *number)
    return std::nullopt;
  return *number << shift;
}

std::vector<std::string> split_list(std::string_view text) {
  std::vector<std::string> result;
  while (!text.empty()) {
    auto comma = std::min(text.find(','), text.size());
    auto part = text.substr(0, comma);
    auto first = part.find_first_not_of(" \t");
    if (first != part.npos)
      result.emplace_back(part.substr(first, part.find_last_not_of(" \t") - first + 1));
    text.remove_prefix(std::min(comma + 1, text.size()));
  }
  return result;
}

std::string url::to_string() const {
  if (is_unix())
    return scheme + (omits_slashes ? ":" : "://") + host;
  bool bracketed = host.find(':') != host.npos;
  return scheme + "://" + (bracketed ? "[" + host + "]" : host) + ":" + std::to_string(port);
}

url_list parse_urls(std::string_view text) {
  url_list result;
  auto parts = split_list(text);
  if (parts.empty())
    result.problem = "no valid URLs given";
  for (const auto& part : parts) {
    result.problem = parse_url(part, result.urls.emplace_back());
    if (!result.problem.empty())
      return result;
  }
  std::ranges::sort(result.urls, {}, &url::to_string);
  auto [first, last] = std::ranges::unique(result.urls);
  result.urls.erase(first, last);
  return result;
}

std::string problem_of(flag_kind kind, std::string_view text) {
  auto verdict = [](bool good, const std::string& expected) {
    return good ? std::string{} : "parse error: expected " + expected;
  };
  switch (kind) {
  case flag_kind::boolean:
    return verdict(parse_boolean(text).has_value(), "true or false");
  case flag_kind::integer:
    return verdict(parse_integer(text).has_value(), "an integer");
  case flag_kind::count:
    return verdict(parse_count(text).has_value(), "a non-negative integer");
  case flag_kind::duration:
    return verdict(parse_duration(text).has_value(),
                   "a duration with a unit, such as 100ms, 5s or 1h30m");
  case flag_kind::bytes:
    return verdict(parse_bytes(text).has_value(), "a size in bytes, such as 1048576, 512M or 4G");
  case flag_kind::urls:
    return parse_urls(text).problem;
  default:
    return {};
  }
}

} // namespace troupe::options
