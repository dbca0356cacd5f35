#include "actors/edge/protocol/client_failover.hpp"

#include "actors/net/port/host_and_port.hpp"

#include <charconv>

namespace troupe {

namespace {

/// The first version of gRPC's C core (gRPC 1.60) that tries its next address after 250 ms.
constexpr int happy_eyeballs_version = 37;

bool is_one_address(std::string_view authority) {
  const auto address = parse_host_port(authority);
  return address && (address->host == "localhost" || is_ip_literal(address->host));
}

} // namespace

client_failover failover_of(std::string_view user_agent, std::string_view authority) {
  using enum client_failover;
  const auto has = [&](std::string_view name) { return user_agent.find(name) != user_agent.npos; };
  // These may send the address of each connection as its authority. The others send their target.
  if (has("grpc-go/") || has("grpc-java-"))
    return after_reset;
  if (is_one_address(authority))
    return none;
  constexpr std::string_view c_core = "grpc-c/";
  if (!has(c_core))
    return has("grpc-node-js/") ? after_reset : none;
  const auto rest = user_agent.substr(user_agent.find(c_core) + c_core.size());
  int version = happy_eyeballs_version;
  std::from_chars(rest.data(), rest.data() + rest.size(), version);
  const bool has_others = authority.find(',') != authority.npos;
  return has_others && version < happy_eyeballs_version ? after_failed_connect : after_goaway;
}

} // namespace troupe
