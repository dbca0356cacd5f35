#pragma once

#include "actors/net/resolver.hpp"

#include <chrono>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace troupe {

/// How long a starting member waits for host names to resolve. The same as in etcd.
inline constexpr std::chrono::seconds dns_timeout{30};

/// Compares peer URLs by scheme, port and resolved address. Not thread-safe.
class peer_url_matcher {
public:
  explicit peer_url_matcher(peer::name_lookup lookup = peer::look_up)
      : lookup_(std::move(lookup)) {}

  /// Returns whether the URLs are equal, or differ only in hosts that have an address in common.
  /// Waits only briefly for DNS: a slow lookup continues in the background, and the result is false
  /// until it completes.
  bool same(const std::string& a, const std::string& b);

  /// Returns why a comparison since the last call was undecided for lack of a DNS answer; empty if
  /// none was. The caller should compare again later.
  std::string take_dns_error() {
    return std::exchange(dns_error_, {});
  }

private:
  std::vector<std::string> addresses_of(const std::string& host);

  peer::name_lookup lookup_;
  std::map<std::string, peer::resolver> resolvers_;
  std::string dns_error_;
};

/// Checks that a member's URLs in --initial-cluster are the ones it advertises, resolving host
/// names where the texts differ. Retries failed lookups until `timeout`.
/// @throws launch_error if they do not match.
void verify_advertised_urls(const std::vector<std::string>& listed,
                            const std::vector<std::string>& advertised,
                            peer::name_lookup lookup = peer::look_up,
                            std::chrono::milliseconds timeout = dns_timeout);

} // namespace troupe
