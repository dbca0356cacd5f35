#include "actors/node/config/console_listeners.hpp"

#include "actors/net/endpoint.hpp"
#include "actors/net/port/host_and_port.hpp"

namespace troupe {

bool serves_console(const node_config& config, const listen_address& address) {
  if (!config.json_gateway || config.console_files.empty())
    return false;
  return config.console == console_mode::on
         || (config.console == console_mode::loopback && address.unix_path.empty()
             && is_loopback(address.host));
}

std::vector<std::string> advertised_hosts(const node_config& config) {
  std::vector<std::string> result;
  for (const auto& url : config.advertise_client_urls)
    if (const auto parsed = peer::parse_endpoint(url); parsed && parsed->unix_path.empty())
      result.push_back(parsed->where.host);
  return result;
}

} // namespace troupe
