#include "apps/troupe/gateway_command.hpp"

#include "actors/client/dial/address.hpp"
#include "actors/client/dial/dialing.hpp"
#include "actors/client/dial/tls_credentials.hpp"
#include "actors/runtime/log/log.hpp"
#include "actors/runtime/resources/descriptor_limit.hpp"
#include "apps/troupe/flags/help.hpp"
#include "apps/troupe/flags/relay_flags.hpp"
#include "apps/troupe/options/command_line.hpp"
#include "apps/troupe/process/watchdog.hpp"
#include "apps/troupe/serve.hpp"
#include "apps/troupe/tcp_gateway.hpp"
#include "apps/troupe/version.hpp"

#include <iostream>
#include <optional>
#include <poll.h>
#include <vector>

namespace troupe {

namespace {

using options::option_error;

host_and_port gateway_listen_address(const std::string& text) {
  const auto parts = split_host_port(text);
  const auto port = parts ? parse_port(parts->port) : std::nullopt;
  if (!parts || !port)
    throw option_error(1, "--listen-addr must have the form host:port (set to " + text + ")");
  return {std::string{parts->host}, *port};
}

std::vector<dial::srv_endpoint> listed_endpoints(const std::vector<std::string>& texts) {
  std::vector<dial::srv_endpoint> result;
  for (const auto& address : dial::parse_addresses(texts, false)) {
    if (!address.is_well_formed())
      throw option_error(1, dial::malformed_endpoint(texts[result.size()]));
    const auto port = parse_port(address.port);
    if (!port)
      throw option_error(1, "the endpoint " + address.name() + " has no TCP port");
    result.push_back({.host = address.host, .port = *port});
  }
  return result;
}

/// Returns an empty string if the endpoint has a trusted certificate for `name`.
std::string handshake_error(const dial::srv_endpoint& record, const dial::tls_credentials& trusted,
                            const std::string& name) try {
  constexpr std::chrono::seconds timeout{5};
  const auto socket =
    dial::open_socket({.host = record.host, .port = std::to_string(record.port)}, timeout);
  auto session = trusted.context().connect(BIO_new_socket(socket.get(), BIO_NOCLOSE), name);
  const auto deadline = std::chrono::steady_clock::now() + timeout;
  while (std::chrono::steady_clock::now() < deadline) {
    const auto result = session.handshake();
    if (result == tls::outcome::done)
      return {};
    if (result == tls::outcome::closed || result == tls::outcome::failed)
      return "the TLS handshake failed: " + session.why();
    pollfd readable{.fd = socket.get(), .events = POLLIN};
    ::poll(&readable, 1, 50);
  }
  return "the TLS handshake timed out";
} catch (const std::runtime_error& failure) {
  return failure.what();
}

std::vector<dial::srv_endpoint> discovered_endpoints(const options::settings& given) {
  const dial::srv_domain where{given.text("discovery-srv"), given.text("discovery-srv-name")};
  auto records = dial::look_up_srv("etcd-client", where);
  if (given.boolean("insecure-discovery"))
    return records;
  std::optional<dial::tls_credentials> trusted;
  try {
    if (const auto& path = given.text("trusted-ca-file"); !path.empty())
      trusted.emplace(dial::tls_flags{.ca = path, .prefix = ""});
  } catch (const dial::bad_tls_file& failure) {
    throw option_error::transient(std::string{"--trusted-ca-file: "} + failure.what());
  }
  std::erase_if(records, [&](const auto& record) {
    std::string problem;
    if (!record.tls)
      problem = "it has no TLS; set --insecure-discovery to use it";
    else if (trusted && !handshake_error(record, *trusted, where.server_name()).empty())
      problem = handshake_error(record, *trusted, record.host);
    if (!problem.empty())
      log::warn("ignoring a discovered endpoint", {{"endpoint", record.url()}, {"error", problem}});
    return !problem.empty();
  });
  return records;
}

tcp_gateway_config gateway_config_of(const options::settings& given) {
  tcp_gateway_config config{
    gateway_listen_address(given.text("listen-addr")), {}, given.duration("retry-delay")};
  const bool discovers = !given.text("discovery-srv").empty();
  if (!given.text("trusted-ca-file").empty() && (!discovers || given.boolean("insecure-discovery")))
    log::warn(
      "--trusted-ca-file has no effect: it verifies only the endpoints of secure discovery");
  if (discovers)
    config.endpoints = discovered_endpoints(given);
  if (config.endpoints.empty() && (!discovers || given.is_set("endpoints")))
    config.endpoints = listed_endpoints(given.list("endpoints"));
  if (config.endpoints.empty())
    throw discovers ? option_error::transient("no endpoints found")
                    : option_error(1, "no endpoints found");
  return config;
}

} // namespace

void run_gateway_command(std::span<const std::string> arguments) {
  std::vector flags(arguments.begin(), arguments.end());
  const bool starts = options::take_command("start", flags, options::gateway_flags());
  const auto line = options::read_command_line(flags, options::gateway_flags());
  if (line.wanted != options::action::run) {
    std::cout << (line.wanted == options::action::show_help ? options::gateway_help_text()
                                                            : version_text());
    return;
  }
  if (!starts)
    throw option_error(2, "gateway needs the command \"start\"");
  raise_descriptor_limit();
  const auto config = gateway_config_of(line.given);
  const watchdog pings;
  run_tcp_gateway(config, [&] {
    std::vector<std::string> names;
    names.reserve(config.endpoints.size());
    for (const auto& one : config.endpoints)
      names.push_back(to_string(host_and_port{one.host, one.port}));
    log::info("ready to proxy client requests",
              {{"endpoints", names}, {"listen-addr", to_string(config.listen)}});
    notify_ready();
  });
  log::info("closed the gateway");
}

} // namespace troupe
