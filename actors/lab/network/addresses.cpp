#include "actors/lab/network/addresses.hpp"

#include "actors/lab/network/serve.hpp"

#include <algorithm>
#include <charconv>
#include <fmt/format.h>
#include <optional>
#include <stdexcept>
#include <string_view>

namespace troupe::lab::detail {

namespace {

std::optional<host_and_port> parse_address(std::string_view text) {
  const auto colon = text.rfind(':');
  if (colon == std::string_view::npos)
    return std::nullopt;
  auto host = text.substr(0, colon);
  const bool has_brackets = host.starts_with('[') && host.ends_with(']');
  if (has_brackets)
    host = host.substr(1, host.size() - 2);
  if (host.empty() || host.find_first_of(has_brackets ? "[]/ " : "[]/ :") != std::string_view::npos)
    return std::nullopt;
  std::uint16_t port = 0;
  const auto* end = text.data() + text.size();
  if (std::from_chars(text.data() + colon + 1, end, port).ptr != end || port == 0)
    return std::nullopt;
  return host_and_port{std::string{host}, port};
}

} // namespace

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
    const auto address = parse_address(peer);
    if (!address)
      throw std::invalid_argument{fmt::format(
        "invalid address \"{}\" in --peers: expected HOST:PORT with a port from 1 to 65535", peer)};
    if (std::ranges::find(result, *address) != result.end())
      throw std::invalid_argument{fmt::format("--peers has the address {} twice", peer)};
    result.push_back(*address);
  }
  return result;
}

} // namespace troupe::lab::detail
