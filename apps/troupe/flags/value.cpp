#include "apps/troupe/flags/value.hpp"

#include "actors/net/port/host_and_port.hpp"
#include "actors/net/port/url_parts.hpp"

#include <algorithm>
#include <boost/algorithm/string/case_conv.hpp>

namespace troupe::options {

namespace {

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

std::optional<std::int64_t> parse_decimal(std::string_view text) {
  if (text.starts_with('+') && !text.starts_with("+-"))
    text.remove_prefix(1);
  return cli::parse_number<std::int64_t>(text);
}

std::string url::to_string() const {
  if (is_unix())
    return scheme + (omits_slashes ? ":" : "://") + host;
  return scheme + "://" + troupe::to_string(host_and_port{host, port});
}

std::vector<std::string> url_texts(const std::vector<url>& urls) {
  std::vector<std::string> result;
  result.reserve(urls.size());
  for (const auto& one : urls)
    result.push_back(one.to_string());
  return result;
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
