#include "apps/troupe/server_options.hpp"

#include "actors/node/data/data_directory.hpp"
#include "apps/troupe/checks.hpp"
#include "apps/troupe/config_file.hpp"
#include "apps/troupe/default_values.hpp"
#include "apps/troupe/log_options.hpp"
#include "apps/troupe/transport_security.hpp"

#include <algorithm>
#include <boost/algorithm/string/trim.hpp>
#include <filesystem>
#include <map>

namespace troupe::options {

namespace {

/// "localhost" listens on 127.0.0.1, as in Go, whatever the resolver names first: etcdctl connects
/// there.
std::vector<listen_address> addresses(const std::vector<url>& urls) {
  std::vector<listen_address> result;
  for (const auto& one : urls)
    if (one.is_unix())
      result.push_back({.host = {}, .port = 0, .tls = one.uses_tls(), .unix_path = one.host});
    else
      result.push_back(
        {one.host == "localhost" ? "127.0.0.1" : one.host, one.port, one.uses_tls()});
  return result;
}

std::vector<std::string> texts(const std::vector<url>& urls) {
  std::vector<std::string> result;
  for (const auto& one : urls)
    result.push_back(one.to_string());
  return result;
}

auto_compaction_config compaction_of(const settings& given) {
  auto_compaction_config result;
  auto number = parse_decimal(given.text("auto-compaction-retention"));
  if (given.text("auto-compaction-mode") == "revision")
    result.revisions = *number;
  else
    result.period =
      number ? std::chrono::hours{*number} : given.duration("auto-compaction-retention");
  return result;
}

std::int64_t quota_of(const settings& given) {
  auto bytes = given.signed_bytes("quota-backend-bytes");
  return bytes == 0 ? node_config{}.quota_bytes : bytes;
}

console_mode console_mode_of(const settings& given) {
  if (given.text("console") == "loopback")
    return console_mode::loopback;
  return given.text("console") == "on" ? console_mode::on : console_mode::off;
}

/// The gates that are switched, each as it is said last.
std::map<std::string, bool> feature_gates(const settings& given) {
  std::map<std::string, bool> result;
  for (const auto& part : given.list("feature-gates")) {
    const auto equals = part.find('=');
    result[boost::algorithm::trim_copy(part.substr(0, equals))] =
      parse_boolean(boost::algorithm::trim_copy(part.substr(equals + 1))).value();
  }
  return result;
}

bool checks_state(const settings& given) {
  const auto gates = feature_gates(given);
  for (const char* name : {"InitialCorruptCheck", "AllAlpha"})
    if (auto gate = gates.find(name); gate != gates.end())
      return gate->second;
  return given.boolean("experimental-initial-corrupt-check");
}

std::string data_dir_of(const settings& given) {
  return given.is_set("data-dir") && !given.text("data-dir").empty()
           ? given.text("data-dir")
           : given.text("name") + ".troupe";
}

bool has_member(const std::filesystem::path& data_dir) {
  std::error_code ignored;
  return std::filesystem::exists(data_dir / data_directory::identity_name, ignored);
}

/// As in etcd, a cost that bcrypt does not have selects the default.
std::uint32_t bcrypt_cost_of(const settings& given, std::vector<notice>& notices) {
  const auto cost = given.count("bcrypt-cost");
  if (cost >= 4 && cost <= 31)
    return static_cast<std::uint32_t>(cost);
  const auto preset = node_config{}.bcrypt_cost;
  notices.push_back({log::level::warn,
                     "use default bcrypt cost instead of the invalid given cost",
                     {{"default-cost", preset}, {"given-cost", cost}}});
  return preset;
}

void add_security(const settings& given, node_config& node, std::vector<notice>& notices) {
  node.client_tls = client_tls_of(given, notices);
  node.client_cert_auth = node.client_tls && given.boolean("client-cert-auth");
  node.peer_tls = peer_tls_of(given, notices);
  node.auth_token = given.text("auth-token");
  if (const auto seconds = given.count("auth-token-ttl"); seconds > 0)
    node.auth_token_ttl = std::chrono::seconds{static_cast<std::int64_t>(seconds)};
  node.bcrypt_cost = bcrypt_cost_of(given, notices);
}

/// Checks the TLS flags of both ports.
void check_ports(const settings& given, problem_list& problems) {
  std::vector<notice> ignored;
  problems.check({"cert-file", "key-file", "auto-tls", "client-cert-file", "client-key-file",
                  "client-cert-auth", "client-crl-file", "client-cert-allowed-cn",
                  "client-cert-allowed-hostname", "listen-client-urls", "listen-client-http-urls",
                  "listen-metrics-urls", "trusted-ca-file", "tls-min-version", "tls-max-version",
                  "self-signed-cert-validity"},
                 [&] { client_tls_of(given, ignored); });
  problems.check({"peer-cert-file", "peer-key-file", "peer-auto-tls", "peer-client-cert-file",
                  "peer-client-key-file", "peer-client-cert-auth", "peer-crl-file",
                  "peer-cert-allowed-cn", "peer-cert-allowed-hostname", "listen-peer-urls",
                  "peer-trusted-ca-file", "tls-min-version", "tls-max-version",
                  "self-signed-cert-validity", "initial-cluster"},
                 [&] { peer_tls_of(given, ignored); });
}

node_config node_of(const settings& given) {
  node_config node;
  node.name = given.text("name");
  node.data_dir = data_dir_of(given);
  node.wal_dir = given.text("wal-dir");
  node.listen_client = addresses(given.urls("listen-client-urls"));
  node.listen_client_http = addresses(given.urls("listen-client-http-urls"));
  node.listen_metrics = addresses(given.urls("listen-metrics-urls"));
  node.listen_peer = addresses(given.urls("listen-peer-urls"));
  node.listen_subscription = addresses(given.urls("listen-subscription-urls"));
  node.max_remote_subscriptions =
    static_cast<std::uint32_t>(given.count("max-remote-subscriptions"));
  node.advertise_client_urls = texts(given.urls("advertise-client-urls"));
  node.advertise_peer_urls = texts(given.urls("initial-advertise-peer-urls"));
  node.cluster_token = given.text("initial-cluster-token");
  if (!uses_discovery(given))
    node.initial_cluster = founding_cluster(given);
  node.join_existing = given.text("initial-cluster-state") == "existing";
  node.force_new_cluster = given.boolean("force-new-cluster");
  node.heartbeat_interval_ms = static_cast<std::uint32_t>(given.count("heartbeat-interval"));
  node.election_timeout_ms = static_cast<std::uint32_t>(given.count("election-timeout"));
  node.pre_vote = given.boolean("pre-vote");
  node.max_learners = static_cast<std::uint32_t>(given.count("max-learners"));
  node.strict_reconfig_check = given.boolean("strict-reconfig-check");
  node.quota_bytes = quota_of(given);
  node.max_txn_ops = static_cast<std::uint32_t>(given.count("max-txn-ops"));
  node.max_request_bytes = static_cast<std::uint32_t>(given.bytes("max-request-bytes"));
  node.max_response_bytes = static_cast<std::uint32_t>(given.bytes("max-response-bytes"));
  node.max_txn_read_keys = given.count("max-txn-read-keys");
  node.max_txn_read_bytes = given.bytes("max-txn-read-bytes");
  node.warning_apply_duration = given.duration("warning-apply-duration");
  // As in etcd, 0 selects the default.
  if (const auto slow = given.duration("warning-unary-request-duration"); slow.count() > 0)
    node.warning_unary_request_duration = slow;
  node.max_concurrent_streams = static_cast<std::uint32_t>(given.count("max-concurrent-streams"));
  node.keepalive = {.min_client_interval = given.duration("grpc-keepalive-min-time"),
                    .interval = given.duration("grpc-keepalive-interval"),
                    .timeout = given.duration("grpc-keepalive-timeout")};
  node.watch_progress_notify_interval = given.duration("watch-progress-notify-interval");
  node.auto_compaction = compaction_of(given);
  node.check_state = checks_state(given);
  node.check_state_interval =
    std::chrono::ceil<std::chrono::seconds>(given.duration("corrupt-check-time"));
  node.json_gateway = given.boolean("enable-grpc-gateway");
  node.enable_v2 = given.boolean("enable-v2");
  node.console = console_mode_of(given);
  node.cors = given.list("cors");
  node.host_whitelist = given.list("host-whitelist");
  node.extensive_metrics = given.text("metrics") == "extensive";
  node.auto_rejoin = given.boolean("auto-rejoin");
  node.leader_lease_reads = given.boolean("leader-lease-reads");
  node.memory_budget_bytes = given.bytes("memory-budget-bytes");
  node.threads.edge_systems = static_cast<unsigned>(given.count("client-io-threads"));
  node.threads.inline_actors = given.boolean("inline-actors");
  node.skiplist_memtable = given.boolean("skiplist-memtable");
  return node;
}

/// A setting under its old name is passed on unless today's name is set too.
settings with_successors(const settings& given) {
  auto result = given;
  for (const auto& [name, which] : given.flags())
    if (!which->successor.empty() && !given.is_set(which->successor))
      result.set(*find_flag(which->successor), given.text(name));
  return result;
}

std::vector<std::string> names_of(const settings& given, treatment wanted, bool only_different) {
  std::vector<std::string> result;
  for (const auto& [name, which] : given.flags())
    if (which->treated == wanted && (!only_different || given.differs(*which)))
      result.push_back(name);
  return result;
}

/// Returns "name=value" for the numbers that a leading zero makes octal.
std::vector<std::string> octal_numbers(const settings& given) {
  std::vector<std::string> result;
  for (const auto& [name, which] : given.flags()) {
    const auto decimal = parse_decimal(given.text(name));
    const auto number = parse_integer(given.text(name));
    const bool is_number = which->kind == flag_kind::integer || which->kind == flag_kind::count
                           || which->kind == flag_kind::bytes
                           || which->kind == flag_kind::signed_bytes;
    if (is_number && decimal && number && decimal != number)
      result.push_back(name + "=" + std::to_string(*number));
  }
  return result;
}

std::vector<notice> notices_of(const settings& given, const node_config& node) {
  std::vector<notice> result;
  auto warn = [&](std::string message, std::vector<log::field> with) {
    result.push_back({log::level::warn, std::move(message), std::move(with)});
  };
  if (auto names = names_of(given, treatment::no_effect, true); !names.empty())
    warn("these flags have no effect", {{"flags", names}});
  std::vector<std::string> gates;
  for (const auto& [name, on] : feature_gates(given))
    if (on && name != "InitialCorruptCheck")
      gates.push_back(name);
  if (!gates.empty())
    warn("these feature gates have no effect", {{"feature-gates", gates}});
  if (auto names = names_of(given, treatment::old, false); !names.empty())
    warn("these flags are deprecated; use their present names", {{"flags", names}});
  if (auto numbers = octal_numbers(given); !numbers.empty())
    warn("numbers with a leading zero are octal", {{"flags", numbers}});
  if (node.name == "default")
    warn("it isn't recommended to use default name, please set a value for --name. Note that etcd "
         "might run into issue when multiple members have the same default name",
         {{"name", node.name}});
  return result;
}

/// Variables and flags that a configuration file silences.
std::vector<notice> silenced(const settings& flags) {
  std::vector<notice> result;
  std::vector<std::string> names;
  for (const auto& [name, which] : flags.flags())
    if (name != "config-file")
      names.push_back(name);
  if (!names.empty())
    result.push_back({log::level::warn,
                      "these flags are ignored because --config-file is set",
                      {{"flags", names}}});
  return result;
}

server_options from_file(const std::string& path, const settings& flags) {
  auto problems = problem_list::for_file();
  auto warnings = silenced(flags);
  const auto given = read_config_file(path, problems, warnings);
  auto result = check(given, std::move(problems));
  result.notices.insert(result.notices.begin(), warnings.begin(), warnings.end());
  result.notices.insert(
    result.notices.begin(),
    {log::level::info,
     "loaded server configuration, other configuration command line flags and environment "
     "variables will be ignored if provided",
     {{"path", path}}});
  return result;
}

server_options from_flags(settings given, const environment& variables) {
  auto unknown = add_environment(variables, given);
  if (given.is_set("listen-client-urls") && !given.is_set("advertise-client-urls"))
    throw option_error(1, "--advertise-client-urls is required when --listen-client-urls is set "
                          "explicitly");
  auto result = check(given);
  for (const auto& name : unknown)
    result.notices.push_back(
      {log::level::warn, "unrecognized environment variable", {{"environment-variable", name}}});
  return result;
}

} // namespace

server_options check(const settings& as_given, problem_list problems) {
  const auto given = with_defaults(with_successors(as_given));
  check_nothing_missing(given, problems);
  check_urls(given, problems);
  problems.check({"name"}, [&] { check_name(given); });
  problems.check({"initial-cluster-state"}, [&] { check_cluster(given); });
  problems.check({"initial-cluster"}, [&] { founding_cluster(given); });
  problems.check({"discovery-srv", "discovery-endpoints", "discovery-token", "initial-cluster"},
                 [&] { check_bootstrap_method(given); });
  const bool is_new = !has_member(data_dir_of(given));
  if (is_new)
    problems.check({"discovery-srv", "discovery-srv-name", "discovery-endpoints", "discovery-user",
                    "discovery-password", "initial-advertise-peer-urls", "initial-cluster-state",
                    "name", "data-dir"},
                   [&] { check_new_member_discovery(given); });
  if (is_new && !uses_discovery(given)) {
    problems.check({"initial-cluster", "initial-advertise-peer-urls", "name", "data-dir",
                    "initial-cluster-state"},
                   [&] { check_founding(given); });
    problems.check({"initial-cluster", "listen-peer-urls", "name", "data-dir"},
                   [&] { check_peer_schemes(given); });
  }
  problems.check({"cipher-suites", "tls-min-version", "tls-max-version"},
                 [&] { check_tls_protocol(given); });
  problems.check({"election-timeout", "heartbeat-interval"}, [&] { check_timing(given); });
  check_values(given, problems);
  check_log_flags(given, problems);
  check_ports(given, problems);
  problems.throw_if_any();
  server_options result;
  result.node = node_of(given);
  result.discovery = discovery_of(given);
  result.log = log_of(given);
  result.client_io_threads_is_set = given.is_set("client-io-threads");
  result.memory_budget_is_set = given.is_set("memory-budget-bytes");
  for (const auto& [name, urls] : result.node.initial_cluster)
    for (const auto& one : urls)
      result.initial_cluster += (result.initial_cluster.empty() ? "" : ",") + name + "=" + one;
  result.notices = notices_of(as_given, result.node);
  add_security(given, result.node, result.notices);
  result.log_rotation = log_rotation_of(given, result.notices);
  return result;
}

command read_command(std::span<const std::string> arguments, const environment& variables) {
  auto line = read_command_line(arguments);
  if (line.wanted != action::run)
    return {line.wanted, {}};
  auto path = line.given.text("config-file");
  if (path.empty())
    path = variable_of(variables, "config-file");
  return {action::run, path.empty() ? from_flags(std::move(line.given), variables)
                                    : from_file(path, line.given)};
}

} // namespace troupe::options
