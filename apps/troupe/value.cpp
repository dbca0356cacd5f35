#include "apps/troupe/value.hpp"

#include "actors/net/port/host_and_port.hpp"
#include "actors/net/port/url_parts.hpp"

#include <algorithm>
#include <boost/algorithm/string/case_conv.hpp>
#include <charconv>
#include <cmath>
#include <limits>

namespace troupe::options {

namespace {

template <class Number>
std::optional<Number> parse_number(std::string_view text) {
  if (text.starts_with('+') && !text.starts_with("+-"))
    text.remove_prefix(1);
  return cli::parse_number<Number>(text);
}

/// Applies `parse_magnitude` to the text after an optional sign.
template <class Parse>
std::optional<std::int64_t> parse_signed(std::string_view text, Parse parse_magnitude) {
  if (text.starts_with("-+"))
    return std::nullopt;
  const bool negative = text.starts_with('-');
  const auto magnitude = parse_magnitude(text.substr(negative ? 1 : 0));
  if (!magnitude || *magnitude > (std::uint64_t{1} << 63) - (negative ? 0 : 1))
    return std::nullopt;
  return static_cast<std::int64_t>(negative ? 0 - *magnitude : *magnitude);
}

/// Returns the number of bytes in a unit such as "MiB".
std::optional<std::uint64_t> unit_bytes(std::string unit) {
  boost::algorithm::to_lower(unit);
  if (unit == "b")
    return 1;
  std::uint64_t bytes = 1;
  for (const std::string letter : {"k", "m", "g", "t"}) {
    bytes *= 1024;
    if (unit == letter || unit == letter + "b" || unit == letter + "i" || unit == letter + "ib")
      return bytes;
  }
  return std::nullopt;
}

std::string parse_url(const std::string& text, url& result) {
  result.scheme = boost::algorithm::to_lower_copy(text.substr(0, text.find(':')));
  const auto parts = split_url(text, scheme_case::any);
  if (result.is_unix() && (!parts || parts->rest.empty()))
    return "URL must name a socket: " + text;
  if (!parts)
    return "URL scheme must be http, https, unix, or unixs: " + text;
  if (parts->is_unix) {
    result.host = parts->rest;
    result.omits_slashes = !parts->prefix.ends_with("//");
    return {};
  }
  const auto address = split_host_port(parts->authority()).value_or(host_port_parts{});
  const auto port = parse_port(address.port.substr(address.port.starts_with('+') ? 1 : 0));
  if (!port || !address.is_bracketed_or_lacks(":")
      || address.host.find_first_of("@[]") != text.npos)
    return "URL address does not have the form \"host:port\": " + text;
  result.host = address.host;
  result.port = *port;
  if (parts->rest.find_first_of("/?#") != text.npos)
    return "URL must not contain a path: " + text;
  return {};
}

} // namespace

std::optional<std::int64_t> parse_integer(std::string_view text) {
  return parse_signed(text, parse_count);
}

std::optional<std::uint64_t> parse_count(std::string_view text) {
  if (text.starts_with('+'))
    text.remove_prefix(1);
  auto number = cli::parse_go_unsigned(text, 0);
  // 08 and 09 are decimal, as in etcd's configuration file.
  if (number.error != std::errc{} && text.starts_with('0') && text.find("__") == text.npos)
    number =
      cli::parse_go_unsigned(text.substr(std::min(text.find_first_not_of("0_"), text.size())), 0);
  return number.error == std::errc{} ? std::optional{number.value} : std::nullopt;
}

std::optional<std::int64_t> parse_decimal(std::string_view text) {
  return parse_number<std::int64_t>(text);
}

std::optional<std::uint64_t> parse_bytes(std::string_view text) {
  if (const auto count = parse_count(text))
    return count;
  const auto digits = text.substr(0, text.find_first_not_of("0123456789."));
  text.remove_prefix(digits.size());
  const auto number = parse_number<double>(digits);
  const auto unit = unit_bytes(std::string{text.substr(text.starts_with(' ') ? 1 : 0)});
  if (!number || !unit)
    return std::nullopt;
  const auto bytes = *number * static_cast<double>(*unit);
  return bytes < 0x1p64 ? std::optional{static_cast<std::uint64_t>(bytes)} : std::nullopt;
}

std::optional<std::int64_t> parse_signed_bytes(std::string_view text) {
  return parse_signed(text, parse_bytes);
}

std::string url::to_string() const {
  if (is_unix())
    return scheme + (omits_slashes ? ":" : "://") + host;
  return scheme + "://" + troupe::to_string(host_and_port{host, port});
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
  case flag_kind::signed_bytes:
    return verdict(kind == flag_kind::bytes ? parse_bytes(text).has_value()
                                            : parse_signed_bytes(text).has_value(),
                   "a size in bytes, such as 1048576, 512M or 4G");
  case flag_kind::urls:
    return parse_urls(text).problem;
  default:
    return {};
  }
}

} // namespace troupe::options
