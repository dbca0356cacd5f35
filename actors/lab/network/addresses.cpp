#include "actors/lab/network/addresses.hpp"

#include "actors/lab/network/serve.hpp"

#include <algorithm>
#include <fmt/format.h>
#include <stdexcept>

namespace troupe::lab::detail {

std::vector<host_and_port> node_addresses(const std::vector<std::string>& peers,
                                          std::size_t nodes) {
  std::vector<host_and_port> result;
  if (peers.empty()) {
    for (std::size_t i = 0; i < nodes; ++i)
      result.push_back({"127.0.0.1", static_cast<std::uint16_t>(first_default_port + i)});
    return result;
  }
  if (peers.size() != nodes)
    throw std::invalid_argument{
      fmt::format("--peers needs one address for each of the {} nodes, including this one, but "
                  "has {}",
                  nodes, peers.size())};
  for (const auto& peer : peers) {
    const auto address = parse_host_port(peer);
    if (!address || address->host.find_first_of("[]/ ") != std::string::npos)
      throw std::invalid_argument{fmt::format(
        "invalid address \"{}\" in --peers: expected HOST:PORT with a port from 1 to 65535", peer)};
    if (std::ranges::find(result, *address) != result.end())
      throw std::invalid_argument{fmt::format("--peers has the address {} twice", peer)};
    result.push_back(*address);
  }
  return result;
}

} // namespace troupe::lab::detail
