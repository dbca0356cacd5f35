#include "apps/troupe/discovery/srv_discovery.hpp"

#include "actors/net/endpoint.hpp"
#include "actors/net/resolver.hpp"
#include "actors/node/launch_error.hpp"
#include "actors/runtime/log/log.hpp"

#include <algorithm>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <utility>

namespace troupe {

namespace {

/// Returns none, and the reason in `why`, if the name does not resolve.
std::vector<host_and_port> resolve_addresses(const host_and_port& name, std::string& why) {
  std::vector<host_and_port> result;
  for (const auto& address : peer::look_up(name, why))
    result.push_back(host_and_port_of(address.bytes));
  return result;
}

} // namespace

void discover_by_srv(const dial::srv_domain& where, node_config& config) {
  const auto& advertised = config.advertise_peer_urls.front();
  const auto own = peer::parse_endpoint(advertised);
  if (!own || !own->unix_path.empty())
    throw launch_error{"an SRV record cannot point to the peer URL " + advertised};
  std::string why;
  const auto own_addresses = resolve_addresses(own->where, why);
  if (own_addresses.empty())
    throw launch_error{"--initial-advertise-peer-urls: " + why};

  std::vector<founding_member> members;
  std::vector<std::string> urls;
  std::vector<std::string> own_urls;
  for (const auto& record : dial::look_up_srv("etcd-server", where)) {
    const host_and_port target{record.host, record.port};
    const auto addresses = resolve_addresses(target, why);
    const bool is_own = std::ranges::find_first_of(addresses, own_addresses) != addresses.end();
    if (is_own && record.tls != own->tls) {
      log::warn("ignoring an SRV record: scheme mismatch with the advertised peer URL",
                {{"url", record.url()}, {"advertised", advertised}});
      continue;
    }
    // The record still counts. Otherwise members that resolve different hosts would each found a
    // cluster with a quorum of its own.
    if (addresses.empty())
      log::warn("failed to resolve URL Host", {{"url", record.url()}, {"error", why}});
    log::info("got bootstrap from DNS for etcd-server", {{"node", record.url()}});
    members.push_back({to_string(target), {record.url()}});
    urls.push_back(record.url());
    if (is_own)
      own_urls.push_back(record.url());
  }
  if (own_urls.empty())
    throw launch_error{fmt::format(
      "cannot find local etcd member \"{}\" in SRV records: none of [{}] has the scheme, address "
      "and port of --initial-advertise-peer-urls {}",
      config.name, fmt::join(urls, ", "), advertised)};
  if (own_urls.size() > 1)
    throw launch_error{fmt::format("the SRV records {} all point to this member; keep only one",
                                   fmt::join(own_urls, ", "))};
  config.initial_cluster = std::move(members);
  config.advertise_peer_urls = std::move(own_urls);
}

void discover_endpoints(const dial::srv_domain& where, bool insecure, relay_config& config) {
  std::vector<std::string> found;
  for (const auto& record : dial::look_up_srv("etcd-client", where)) {
    if (record.tls || insecure)
      found.push_back(record.url());
    else
      log::warn("ignoring discovered insecure endpoint", {{"endpoint", record.url()}});
  }
  log::info("discovered cluster from SRV", {{"srv-server", where.domain}, {"endpoints", found}});
  if (found.empty() && config.endpoints.empty())
    throw launch_error{"the SRV records of " + where.domain
                       + " have no endpoint with TLS; set --insecure-discovery to use the others"};
  if (found.empty())
    return;
  config.endpoints = std::move(found);
  if (!insecure && config.upstream_tls.ca.empty())
    config.upstream_tls.server_name = where.server_name();
}

} // namespace troupe
