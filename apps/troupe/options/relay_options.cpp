#include "apps/troupe/options/relay_options.hpp"

#include "apps/troupe/flags/flag_field.hpp"
#include "apps/troupe/flags/relay_flags.hpp"
#include "apps/troupe/options/checks.hpp"
#include "storage/fs/text_file.hpp"

#include <algorithm>
#include <filesystem>
#include <string_view>
#include <utility>

namespace troupe::options {

namespace {

/// Reads the command line and the environment, and checks for flags that Troupe does not honour.
command_line read_flags(const flag_set& flags, std::span<const std::string> arguments,
                        const environment& variables, std::vector<notice>& notices) {
  auto line = read_command_line(arguments, flags);
  if (line.wanted != action::run)
    return line;
  for (const auto& name : add_environment(variables, line.given, line.problems))
    notices.push_back(
      {log::level::warn, "unrecognized environment variable", {{"environment-variable", name}}});
  std::vector<std::string> without_effect;
  for (const auto& [name, which] : line.given.flags()) {
    if (which->treated == treatment::refused && line.given.differs(*which))
      throw option_error(1, "--" + name + " is not supported: " + std::string{which->missing});
    if (which->treated == treatment::no_effect && line.given.differs(*which))
      without_effect.push_back(name);
  }
  if (!without_effect.empty())
    notices.push_back(
      {log::level::warn, "these flags have no effect", {{"flags", without_effect}}});
  return line;
}

bool has_server_meaning(std::string_view name) {
  return find_flag(name) != nullptr && name != "memory-budget-bytes"
         && name != "advertise-client-urls";
}

/// Checks the listener, TLS and logging flags by the server's rules.
server_options check_as_server(const settings& given) {
  // The server's error would suggest --auto-tls.
  if (given.text("cert-file").empty() != given.text("key-file").empty())
    throw option_error(1, "--cert-file and --key-file must be set together");
  settings server;
  server.set(*find_flag("name"), "relay");
  server.set(*find_flag("listen-client-urls"), given.text("listen-client-urls"));
  for (const auto& [name, which] : given.flags())
    if (has_server_meaning(name))
      server.set(*find_flag(name), given.text(name));
  return check(server);
}

std::string read_password(const std::string& path) {
  const auto subject = "--password-file " + path + ": ";
  try {
    return parse_password(read_small_file(path));
  } catch (const std::range_error& failure) {
    // A secret may be mounted before it has its content.
    if (std::error_code error; std::filesystem::file_size(path, error) != 0)
      throw option_error(1, subject + failure.what());
  } catch (const std::system_error&) { // NOLINT(bugprone-empty-catch): reported below
  }
  throw option_error::transient(subject + "the file is empty or cannot be read");
}

std::string password_of(const settings& given) {
  const auto& path = given.text("password-file");
  auto password = given.text("password");
  if (!path.empty() && !password.empty())
    throw option_error(1, "--password and --password-file are mutually exclusive");
  if (!path.empty())
    password = read_password(path);
  if (given.text("user").empty() && !password.empty())
    throw option_error(1, "a password requires --user");
  if (!given.text("user").empty() && password.empty())
    throw option_error(1, "--user requires --password-file, TROUPE_RELAY_PASSWORD or --password");
  return password;
}

/// Sets the fields of the flags that `check_as_server` does not evaluate.
void add_own_fields(settings given, relay_config& relay) {
  for (const auto* which : given.known().all)
    if (has_server_meaning(which->name))
      given.unset(*which);
  problem_list throws_at_once;
  check_ranges(given, throws_at_once);
  store_fields(given, relay);
}

void add_upstream(const settings& given, relay_config& relay) {
  if (relay.endpoints.empty())
    throw option_error(1, "--endpoints is required: the client URLs of the cluster");
  // The error for a malformed endpoint would write the password to the log.
  for (const auto& endpoint : relay.endpoints)
    if (endpoint.contains('@') && !endpoint.starts_with("unix"))
      throw option_error(1, "--endpoints must not contain a user or password; use --user and "
                            "--password-file");
  relay.password = password_of(given);
  if (relay.upstream_keepalive_timeout.count() < 0)
    throw option_error(1, "--dial-keepalive-timeout must not be negative");
  // As in etcd, 0 selects the default.
  if (relay.upstream_keepalive_timeout.count() == 0)
    relay.upstream_keepalive_timeout = relay_config{}.upstream_keepalive_timeout;
}

/// A member only warns. A relay would let every client past the cluster's check of certificates.
void require_tls_for_trusted_ca(const settings& given, const relay_config& relay) {
  if (!given.text("trusted-ca-file").empty()
      && std::ranges::none_of(relay.listen_client, &listen_address::tls)
      && std::ranges::none_of(relay.listen_metrics, &listen_address::tls))
    throw option_error(1, "--trusted-ca-file requires an https or unixs URL in "
                          "--listen-client-urls: without TLS, no client is verified");
}

void add_shared_fields(const node_config& node, relay_config& relay) {
  relay.listen_client = node.listen_client;
  relay.listen_metrics = node.listen_metrics;
  relay.listen_subscription = node.listen_subscription;
  relay.client_tls = node.client_tls;
  relay.max_remote_subscriptions = node.max_remote_subscriptions;
  relay.max_request_bytes = node.max_request_bytes;
  relay.max_concurrent_streams = node.max_concurrent_streams;
  relay.keepalive = node.keepalive;
  relay.watch_progress_notify_interval = node.watch_progress_notify_interval;
  relay.json_gateway = node.json_gateway;
  relay.cors = node.cors;
  relay.host_whitelist = node.host_whitelist;
  relay.client_io_threads = node.threads.edge_systems;
}

/// `given` has the flags of `relay_flags`, and `server` is their result from `check_as_server`.
void add_settings(const settings& given, const server_options& server, relay_options& result) {
  result.log = server.log;
  result.log_rotation = server.log_rotation;
  result.notices.insert(result.notices.end(), server.notices.begin(), server.notices.end());
  auto& relay = result.relay;
  add_own_fields(given, relay);
  add_upstream(given, relay);
  add_shared_fields(server.node, relay);
  require_tls_for_trusted_ca(given, relay);
  result.client_io_threads_is_set = given.is_set("client-io-threads");
  result.memory_budget_is_set = given.is_set("memory-budget-bytes");
  if (relay.memory_budget_bytes < relay_config::min_memory_budget_bytes)
    throw option_error(1, "--memory-budget-bytes must be at least 16M (set to "
                            + given.text("memory-budget-bytes") + ")");
}

std::string proxy_listen_url(const settings& proxy) {
  const auto& address = proxy.text("listen-addr");
  const bool tls = !proxy.text("cert-file").empty() || !proxy.text("key-file").empty()
                   || !proxy.text("trusted-ca-file").empty();
  auto url = (tls ? "https://" : "http://") + std::string{address.starts_with(':') ? "0.0.0.0" : ""}
             + address;
  if (!parse_urls(url).problem.empty())
    throw option_error(1, "--listen-addr must have the form host:port (set to " + address + ")");
  return url;
}

/// Flags of `grpc-proxy start`, and the flags of `relay` that take their values unchanged.
constexpr std::pair<std::string_view, std::string_view> renamed_flags[] = {
  {"metrics-addr", "listen-metrics-urls"},
  {"max-send-bytes", "max-request-bytes"},
  {"listen-cipher-suites", "cipher-suites"}};

/// Like `check_as_server`, but an error names the flags of `grpc-proxy start`.
server_options check_as_proxy(const settings& given) try {
  return check_as_server(given);
} catch (const option_error& error) {
  std::string text = error.what();
  for (const auto& [of_proxy, of_relay] : renamed_flags)
    if (const auto at = text.find("--" + std::string{of_relay}); at != text.npos)
      text.replace(at + 2, of_relay.size(), of_proxy);
  throw option_error(error.exit_code, text);
}

/// Translates the flags of `grpc-proxy start` to those of `relay`.
settings as_relay_settings(const settings& proxy) {
  settings result{relay_flags()};
  const auto set = [&](std::string_view name, std::string text) {
    result.set(*relay_flags().find(name), std::move(text));
  };
  for (const auto& [name, which] : proxy.flags())
    if (relay_flags().find(name) != nullptr)
      set(name, proxy.text(name));
  set("endpoints", proxy.text("endpoints"));
  set("listen-client-urls", proxy_listen_url(proxy));
  set("advertise-client-urls",
      proxy.text(proxy.is_set("advertise-client-url") ? "advertise-client-url" : "listen-addr"));
  for (const auto& [of_proxy, of_relay] : renamed_flags)
    set(of_relay, proxy.text(of_proxy));
  set("allow-anonymous-clients", "true"); // As in etcd.
  if (proxy.boolean("debug"))
    set("log-level", "debug");
  return result;
}

} // namespace

relay_options read_relay_command(std::span<const std::string> arguments,
                                 const environment& variables) {
  relay_options result;
  const auto line = read_flags(relay_flags(), arguments, variables, result.notices);
  result.wanted = line.wanted;
  if (line.wanted != action::run)
    return result;
  add_settings(line.given, check_as_server(line.given), result);
  for (const auto& url : result.relay.advertise_client_urls)
    if (const auto problem = parse_urls(url).problem; !problem.empty())
      throw option_error(1, "--advertise-client-urls: " + problem);
  return result;
}

relay_options read_grpc_proxy_command(std::span<const std::string> arguments,
                                      const environment& variables) {
  std::vector flags(arguments.begin(), arguments.end());
  const bool starts = take_command("start", flags, grpc_proxy_flags());
  if (!starts && !arguments.empty() && !arguments.front().starts_with('-'))
    throw option_error(2, "unknown command \"" + arguments.front() + "\" for grpc-proxy");
  relay_options result;
  const auto line = read_flags(grpc_proxy_flags(), flags, variables, result.notices);
  result.wanted = line.wanted;
  if (line.wanted != action::run)
    return result;
  if (!starts)
    throw option_error(2, "grpc-proxy needs the command \"start\"");
  const auto given = as_relay_settings(line.given);
  add_settings(given, check_as_proxy(given), result);
  if (const auto domain = line.given.text("discovery-srv"); !domain.empty()) {
    result.srv = dial::srv_domain{domain, line.given.text("discovery-srv-name")};
    result.insecure_discovery = line.given.boolean("insecure-discovery");
    if (!line.given.is_set("endpoints"))
      result.relay.endpoints.clear();
  }
  return result;
}

} // namespace troupe::options
