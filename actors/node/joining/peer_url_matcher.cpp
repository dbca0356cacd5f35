#include "actors/node/joining/peer_url_matcher.hpp"

#include "actors/net/endpoint.hpp"
#include "actors/node/launch_error.hpp"
#include "actors/runtime/log/log.hpp"

#include <algorithm>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <thread>

namespace troupe {

namespace {

constexpr std::chrono::milliseconds lookup_wait{100};
constexpr std::chrono::milliseconds dns_retry_interval{500};

using url_list = std::vector<std::string>;

bool covers(peer_url_matcher& matcher, const url_list& all, const url_list& wanted) {
  return std::ranges::all_of(wanted, [&](const auto& url) {
    return std::ranges::count(all, url) > 0
           || std::ranges::any_of(all, [&](const auto& other) { return matcher.same(url, other); });
  });
}

} // namespace

bool peer_url_matcher::same(const std::string& a, const std::string& b) {
  if (a == b)
    return true;
  const auto first = peer::parse_endpoint(a);
  const auto second = peer::parse_endpoint(b);
  if (!first || !second || first->tls != second->tls || first->where.port != second->where.port)
    return false;
  if (!first->unix_path.empty())
    return first == second;
  const auto ours = addresses_of(first->where.host);
  const auto theirs = addresses_of(second->where.host);
  return std::ranges::find_first_of(ours, theirs) != ours.end();
}

std::vector<std::string> peer_url_matcher::addresses_of(const std::string& host) {
  auto& resolver = resolvers_.try_emplace(host, host_and_port{host, 0}, lookup_).first->second;
  auto found = resolver.cached();
  if (found.empty()) {
    std::string why;
    found = resolver.resolve(lookup_wait, why);
    if (found.empty())
      dns_error_ = why;
  }
  std::vector<std::string> result;
  result.reserve(found.size());
  for (const auto& address : found)
    result.push_back(host_and_port_of(address.bytes).host);
  return result;
}

void verify_advertised_urls(const url_list& listed, const url_list& advertised,
                            peer::name_lookup lookup, std::chrono::milliseconds timeout) {
  peer_url_matcher matcher{std::move(lookup)};
  const auto deadline = std::chrono::steady_clock::now() + timeout;
  for (bool first = true; listed.size() != advertised.size() || !covers(matcher, listed, advertised)
                          || !covers(matcher, advertised, listed);
       first = false) {
    const auto error = matcher.take_dns_error();
    if (error.empty() || std::chrono::steady_clock::now() >= deadline)
      throw launch_error{fmt::format(
        "--initial-cluster has {} but --initial-advertise-peer-urls is {}: {}",
        fmt::join(listed, ","), fmt::join(advertised, ","),
        error.empty() ? std::string{"they must resolve to the same addresses"} : error)};
    if (first)
      log::warn("failed to resolve URL Host",
                {{"error", error}, {"retry-interval", dns_retry_interval}});
    std::this_thread::sleep_for(dns_retry_interval);
  }
}

} // namespace troupe
