#include "actors/node/config/console_listeners.hpp"

#include "actors/peer/endpoint.hpp"

#include <arpa/inet.h>
#include <netinet/in.h>

namespace troupe {

namespace {

bool is_loopback_listener(const listen_address& address) {
  in_addr v4{};
  in6_addr v6{};
  if (!address.unix_path.empty())
    return false;
  if (inet_pton(AF_INET, address.host.c_str(), &v4) == 1)
    return ntohl(v4.s_addr) >> IN_CLASSA_NSHIFT == IN_LOOPBACKNET;
  return inet_pton(AF_INET6, address.host.c_str(), &v6) == 1 && IN6_IS_ADDR_LOOPBACK(&v6);
}

} // namespace

bool serves_console(const node_config& config, const listen_address& address) {
  if (!config.json_gateway || config.console_files.empty())
    return false;
  return config.console == console_mode::on
         || (config.console == console_mode::loopback && is_loopback_listener(address));
}

std::vector<std::string> advertised_hosts(const node_config& config) {
  std::vector<std::string> result;
  for (const auto& url : config.advertise_client_urls)
    if (const auto parsed = peer::parse_endpoint(url); parsed && parsed->unix_path.empty())
      result.push_back(parsed->where.host);
  return result;
}

} // namespace troupe
