#include "apps/troupe/options/server_options.hpp"

#include "actors/net/dialer.hpp"
#include "actors/node/data/data_directory.hpp"
#include "apps/troupe/flags/default_values.hpp"
#include "apps/troupe/flags/feature_gates.hpp"
#include "apps/troupe/flags/flag_field.hpp"
#include "apps/troupe/flags/security_keys.hpp"
#include "apps/troupe/options/checks.hpp"
#include "apps/troupe/options/config_file.hpp"
#include "apps/troupe/options/log_options.hpp"
#include "apps/troupe/options/tolerated_values.hpp"
#include "apps/troupe/options/transport_security.hpp"

#include <algorithm>
#include <boost/algorithm/string/case_conv.hpp>
#include <filesystem>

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

console_mode console_mode_of(const settings& given) {
  const auto& mode = given.text("console");
  if (mode == "loopback")
    return console_mode::loopback;
  // YAML 1.1, as in Helm's values, reads `on` and `off` as booleans.
  return mode == "on" || mode == "true" ? console_mode::on : console_mode::off;
}

void add_feature_gates(const settings& given, node_config& node, std::vector<notice>& notices) {
  const feature_gates gates{given};
  if (const auto names = gates.without_effect(); !names.empty())
    notices.push_back(
      {log::level::warn, "these feature gates have no effect", {{"feature-gates", names}}});
  node.check_state = gates.is_on("InitialCorruptCheck");
  node.prioritize_revocations = gates.is_on("PriorityRequest");
  if (!gates.is_on("SetMemberLocalAddr"))
    return;
  const auto urls = url_texts(given.urls("initial-advertise-peer-urls"));
  node.peer_local_address = peer::local_address_of(urls);
  if (node.peer_local_address.empty())
    notices.push_back(
      {log::level::warn,
       "unable to set a member local address due to lack of suitable local addresses",
       {{"advertise-peer-urls", urls}}});
  else
    notices.push_back(
      {log::level::info, "setting member local address", {{"LocalAddr", node.peer_local_address}}});
}

bool is_present(const std::filesystem::path& path) {
  std::error_code ignored;
  return std::filesystem::exists(path, ignored);
}

std::filesystem::path data_dir_of(const settings& given) {
  if (given.is_set("data-dir") && !given.text("data-dir").empty())
    return given.text("data-dir");
  const std::filesystem::path own = given.text("name") + ".troupe";
  // The default target of `etcdutl snapshot restore`.
  const std::filesystem::path restored = given.text("name") + ".etcd";
  return !is_present(own) && is_present(restored / data_directory::identity_name) ? restored : own;
}

/// etcd's data counts too: the member will not be new once that is migrated.
bool has_member(const std::filesystem::path& data_dir) {
  return is_present(data_dir / data_directory::identity_name)
         || is_present(data_dir / "member/snap/db");
}

void add_tls(const settings& given, problem_list& problems, node_config& node,
             std::vector<notice>& notices) {
  problems.check({"cert-file", "key-file", "auto-tls", "client-cert-file", "client-key-file",
                  "client-cert-auth", "client-crl-file", "client-cert-allowed-cn",
                  "client-cert-allowed-hostname", "listen-client-urls", "listen-client-http-urls",
                  "listen-metrics-urls", "trusted-ca-file", "tls-min-version", "tls-max-version",
                  "self-signed-cert-validity"},
                 [&] { node.client_tls = client_tls_of(given, notices); });
  node.client_cert_auth = node.client_tls && given.boolean("client-cert-auth");
  problems.check({"peer-cert-file", "peer-key-file", "peer-auto-tls", "peer-client-cert-file",
                  "peer-client-key-file", "peer-client-cert-auth", "peer-crl-file",
                  "peer-cert-allowed-cn", "peer-cert-allowed-hostname", "listen-peer-urls",
                  "peer-trusted-ca-file", "tls-min-version", "tls-max-version",
                  "self-signed-cert-validity"},
                 [&] { node.peer_tls = peer_tls_of(given, notices); });
}

/// Returns the settings that are usable even if a check fails.
node_config places_of(const settings& given) {
  node_config node;
  node.name = given.text("name");
  node.data_dir = data_dir_of(given);
  node.wal_dir = given.text("wal-dir");
  node.auth_token = given.text("auth-token");
  node.listen_client = addresses(given.urls("listen-client-urls"));
  node.listen_client_http = addresses(given.urls("listen-client-http-urls"));
  node.listen_metrics = addresses(given.urls("listen-metrics-urls"));
  node.listen_peer = addresses(given.urls("listen-peer-urls"));
  node.listen_subscription = addresses(given.urls("listen-subscription-urls"));
  return node;
}

/// @pre all checks have passed.
void add_checked(const settings& given, node_config& node) {
  store_fields(given, node);
  if (!uses_discovery(given))
    node.initial_cluster = founding_cluster(given);
  node.join_existing = given.text("initial-cluster-state") == "existing";
  if (node.quota_bytes == 0)
    node.quota_bytes = node_config{}.quota_bytes;
  node.auto_compaction = compaction_of(given);
  node.console = console_mode_of(given);
  for (auto& origin : node.cors)
    boost::algorithm::to_lower(origin);
  node.extensive_metrics = given.text("metrics") == "extensive";
  node.metrics_folder_names = given.boolean("metrics-folder-names");
  node.etcd_snapshots = given.text("snapshot-format") == "etcd";
  if (const auto& authors = given.text("record-authors"); authors == "no-addresses")
    node.record_authors = author_recording::no_addresses;
  else if (authors == "off" || authors == "false") // YAML reads a bare off as false.
    node.record_authors = author_recording::off;
}

/// A setting under its old name is passed on unless today's name is set too.
settings with_successors(const settings& given) {
  auto result = given;
  for (const auto& [name, which] : given.flags())
    if (!which->successor.empty() && !given.is_set(which->successor))
      result.set(*find_flag(which->successor), given.text(name));
  return result;
}

bool has_no_effect(const server_flag& which) {
  if (which.treated != treatment::old)
    return which.treated == treatment::no_effect || which.treated == treatment::ignored;
  return which.successor.empty() ? !feature_gates::is_set_by(which.name)
                                 : find_flag(which.successor)->treated == treatment::no_effect;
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

std::vector<notice> notices_of(const settings& given) {
  std::vector<notice> result;
  auto warn = [&](std::string message, std::vector<log::field> with) {
    result.push_back({log::level::warn, std::move(message), std::move(with)});
  };
  std::vector<std::string> ignored;
  std::vector<std::string> deprecated;
  for (const auto& [name, which] : given.flags()) {
    if ((has_no_effect(*which) && given.differs(*which)) || given.is_set(which->successor))
      ignored.push_back(name);
    else if (which->treated == treatment::old)
      deprecated.push_back(name);
  }
  if (!ignored.empty())
    warn("these flags have no effect", {{"flags", ignored}});
  if (!deprecated.empty())
    warn("these flags are deprecated; use their present names", {{"flags", deprecated}});
  if (auto numbers = octal_numbers(given); !numbers.empty())
    warn("numbers with a leading zero are octal", {{"flags", numbers}});
  if (given.text("name") == "default")
    warn("it isn't recommended to use default name, please set a value for --name. Note that etcd "
         "might run into issue when multiple members have the same default name",
         {{"name", "default"}});
  return result;
}

void check_bootstrap(const settings& given, bool is_new, problem_list& problems) {
  problems.check({"name"}, [&] { check_name(given); });
  problems.check({"initial-cluster-state"}, [&] { check_cluster(given); });
  problems.check({"initial-cluster"}, [&] { founding_cluster(given); });
  problems.check({"discovery-srv", "discovery-endpoints", "discovery-token", "initial-cluster"},
                 [&] { check_bootstrap_method(given); });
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
}

/// The result has the errors that `problems` collects.
server_options evaluate(const settings& as_given, problem_list problems) {
  server_options result;
  auto& notices = result.notices;
  notices = notices_of(as_given);
  auto given = with_defaults(with_successors(as_given));
  const bool is_new = !has_member(data_dir_of(given));
  replace_unusable_values(given, notices);
  if (!is_new)
    drop_unused_bootstrap_flags(given, notices);
  problems.check({"initial-cluster"}, [&] { infer_advertised_peer_urls(given, notices); });
  check_nothing_missing(given, problems);
  check_urls(given, problems);
  check_bootstrap(given, is_new, problems);
  problems.check({"cipher-suites", "tls-min-version", "tls-max-version"},
                 [&] { check_tls_protocol(given); });
  problems.check({"election-timeout", "heartbeat-interval"}, [&] { check_timing(given); });
  check_values(given, problems);
  result.node = places_of(given);
  problems.check({"feature-gates"}, [&] { add_feature_gates(given, result.node, notices); });
  problems.check({"log-level"}, [&] { result.log = log_of(given); });
  add_tls(given, problems, result.node, notices);
  result.log_rotation = log_rotation_of(given, notices);
  result.discovery = discovery_of(given);
  result.problems = problems.texts();
  if (!result.problems.empty())
    return result;
  add_checked(given, result.node);
  result.client_io_threads_is_set = given.is_set("client-io-threads");
  result.memory_budget_is_set = given.is_set("memory-budget-bytes");
  for (const auto& [name, urls] : result.node.initial_cluster)
    for (const auto& one : urls)
      result.initial_cluster += (result.initial_cluster.empty() ? "" : ",") + name + "=" + one;
  return result;
}

/// Names the flags and variables that a configuration file overrides.
void warn_of_overridden(const settings& flags, const environment& variables,
                        std::vector<notice>& notices) {
  std::vector<std::string> names;
  for (const auto& [name, which] : flags.flags())
    if (name != "config-file" && !is_action(*which))
      names.push_back(name);
  if (!names.empty())
    notices.push_back({log::level::warn,
                       "these flags are ignored because --config-file is set",
                       {{"flags", names}}});
  names.clear();
  for (const auto& [name, value] : variables)
    for (const auto prefix : flags.known().variable_prefixes)
      if (name.starts_with(prefix) && !name.ends_with("_CONFIG_FILE") && !value.empty())
        names.push_back(name);
  if (!names.empty())
    notices.push_back({log::level::warn,
                       "these variables are ignored because --config-file is set",
                       {{"variables", names}}});
}

/// Reports the security flags and variables that are overridden by a file that does not have them.
void refuse_ignored_protection(settings ignored, const environment& variables, const settings& file,
                               problem_list& problems) {
  auto unused = problem_list::for_check();
  add_environment(variables, ignored, unused);
  for (const auto& [name, which] : ignored.flags())
    if (is_protective(*which) && ignored.differs(*which) && !file.is_set(name))
      problems.add(0, "--" + name
                        + " is set as a flag or variable, but only the file counts: move the "
                          "setting into the file, or remove it");
}

server_options from_file(const std::string& path, const command_line& line,
                         const environment& variables) {
  auto problems = problem_list::for_file();
  std::vector<notice> notices{
    {log::level::info,
     "loaded server configuration, other configuration command line flags and environment "
     "variables will be ignored if provided",
     {{"path", path}}}};
  warn_of_overridden(line.given, variables, notices);
  server_options result;
  try {
    const auto given = read_config_file(path, problems, notices);
    refuse_ignored_protection(line.given, variables, given, problems);
    result = evaluate(given, std::move(problems));
  } catch (const option_error& unreadable) {
    if (line.wanted == action::run)
      throw;
    result.problems = unreadable.problems;
    result.node.data_dir.clear();
  }
  const auto earlier = line.problems.texts();
  result.problems.insert(result.problems.begin(), earlier.begin(), earlier.end());
  result.notices.insert(result.notices.begin(), notices.begin(), notices.end());
  return result;
}

server_options from_flags(settings given, problem_list problems, const environment& variables) {
  const auto unknown = add_environment(variables, given, problems);
  for (const auto& [name, which] : given.flags())
    problems.locate(*which, 0);
  problems.check({"advertise-client-urls"}, [&] {
    if (given.is_set("listen-client-urls") && !given.is_set("advertise-client-urls"))
      throw option_error(1, "--advertise-client-urls is required when --listen-client-urls is set "
                            "explicitly");
  });
  auto result = evaluate(given, std::move(problems));
  for (const auto& name : unknown)
    result.notices.push_back(
      {log::level::warn, "unrecognized environment variable", {{"environment-variable", name}}});
  return result;
}

} // namespace

server_options check(const settings& given) {
  return evaluate(given, {});
}

command read_command(std::span<const std::string> arguments, const environment& variables) {
  const auto line = read_command_line(arguments);
  if (line.wanted != action::run && line.wanted != action::check)
    return {line.wanted, {}};
  auto path = line.given.text("config-file");
  if (path.empty())
    path = variable_of(variables, "config-file");
  auto server = path.empty() ? from_flags(line.given, line.problems, variables)
                             : from_file(path, line, variables);
  if (line.wanted == action::run && !server.problems.empty())
    throw option_error{server.problems};
  return {line.wanted, std::move(server)};
}

} // namespace troupe::options
