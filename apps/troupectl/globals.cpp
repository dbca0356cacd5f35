#include "apps/troupectl/globals.hpp"

#include "apps/troupectl/command_line/exit.hpp"
#include "apps/troupectl/text/go_json.hpp"

#include <algorithm>
#include <array>
#include <ostream>

namespace troupe::ctl {

namespace {

constexpr auto globals = std::to_array<flag>({
  {"auth-jwt-token", flag_kind::text, "", "Token to send instead of logging in; overrides --user"},
  {"cacert", flag_kind::text, "",
   "Path to the CA certificates that verify the server's TLS certificate"},
  {"cert", flag_kind::text, "", "Path to the TLS client certificate"},
  {"command-timeout", flag_kind::duration, "5s",
   "Timeout for a short-running command, not counting --dial-timeout"},
  {"debug", flag_kind::boolean, "false", "Print the values of the global flags to stderr"},
  {"dial-timeout", flag_kind::duration, "2s", "Timeout for connecting to an endpoint"},
  {"discovery-srv", flag_kind::text, "", "DNS domain whose SRV records list the endpoints", 'd'},
  {"discovery-srv-name", flag_kind::text, "", "Suffix of the SRV record names for --discovery-srv"},
  {"endpoints", flag_kind::list, "127.0.0.1:2379",
   "Comma-separated client addresses of the members, as host:port or URLs"},
  {"hex", flag_kind::boolean, "false", "Print keys and values in hexadecimal"},
  {"insecure-discovery", flag_kind::boolean, "true",
   "Accept SRV records of endpoints without TLS, and certificates that do not name the domain"},
  {"insecure-skip-tls-verify", flag_kind::boolean, "false",
   "Do not verify the server's TLS certificate; for testing only"},
  {"insecure-transport", flag_kind::boolean, "true",
   "Connect without TLS, unless the endpoint is https or a certificate flag is set"},
  {"keepalive-time", flag_kind::duration, "2s", "Time between keepalive pings to the server"},
  {"keepalive-timeout", flag_kind::duration, "6s",
   "Time to wait for the response to a keepalive ping"},
  {"key", flag_kind::text, "", "Path to the private key for --cert"},
  {"max-recv-bytes", flag_kind::integer, "0", "Maximum response size in bytes; 0 means 2147483647"},
  {"max-request-bytes", flag_kind::integer, "0", "Maximum request size in bytes; 0 means 2 MiB"},
  {"password", flag_kind::text, "", "Password for --user, which is then only a name"},
  {"user", flag_kind::text, "",
   "User to authenticate as, in the form name[:password]; prompts if no password is given"},
  {"write-out", flag_kind::text, "simple", "Output format: simple, table, json, fields or protobuf",
   'w', "fields json protobuf simple table"},
});

constexpr auto added_globals = std::to_array<flag>({
  {"output", flag_kind::text, "simple",
   "Like --write-out, but json prints text keys and values as strings, and binary ones as "
   "{\"base64\":\"...\"}",
   'o', "fields json protobuf simple table", true},
  {"base64", flag_kind::boolean, "false",
   "With -o json, print keys and values in base64, as -w json does; with import, read them in "
   "base64",
   0, "", true},
  {"version", flag_kind::boolean, "false", "Print the client, API and Troupe versions", 0, "",
   true},
});

/// The flag that a variable sets; null if there is none. --cluster is no global one, but etcdctl
/// reads its variable too.
const flag* flag_of(const flag_values& flags, std::string_view variable) {
  if (variable == "ETCDCTL_CLUSTER")
    return flags.find("cluster");
  auto found =
    std::ranges::find_if(globals, [&](const flag& one) { return variable_of(one) == variable; });
  return found == globals.end() ? nullptr : &*found;
}

/// Not settings of a flag: what `watch` reads, and the choice of the API, of which there is one.
bool is_known_otherwise(std::string_view variable) {
  return variable == "ETCDCTL_WATCH_KEY" || variable == "ETCDCTL_WATCH_RANGE_END"
         || variable == "ETCDCTL_API";
}

void apply_variable(flag_values& flags, std::string_view name, std::string_view value) {
  const auto* known = flag_of(flags, name);
  if (value.empty() || known == nullptr)
    return;
  if (flags.given(known->name))
    throw command_failed(exit_error, "conflicting environment variable \"" + std::string{name}
                                       + "\" is shadowed by corresponding command-line flag "
                                         "(either unset environment variable or disable flag)");
  if (problem_of(known->kind, value).empty())
    flags.set(*known, std::string{value});
}

std::string refuse_empty(const flag_values& flags, std::string_view name) {
  auto text = flags.text(name);
  if (text.empty() && flags.given(name))
    throw command_failed(exit_bad_arguments,
                         "empty string is passed to --" + std::string{name} + " option");
  return text;
}

} // namespace

std::span<const flag> global_flags() {
  return globals;
}

std::span<const flag> added_global_flags() {
  return added_globals;
}

std::string variable_of(const flag& one) {
  std::string name = "ETCDCTL_";
  for (auto c : one.name)
    name += c == '-' ? '_' : static_cast<char>(c >= 'a' && c <= 'z' ? c - 'a' + 'A' : c);
  return name;
}

void apply_environment(flag_values& flags, std::span<const std::string> environment,
                       std::ostream& err) {
  for (const auto& one : environment) {
    auto equals = one.find('=');
    auto name = std::string_view{one}.substr(0, equals);
    if (equals == one.npos || !name.starts_with("ETCDCTL_") || is_known_otherwise(name))
      continue;
    if (flag_of(flags, name) == nullptr)
      err << R"({"level":"warn","msg":"unrecognized environment variable",)"
          << R"("environment-variable":)" << go::json_string(without_secret(one)) << "}\n";
    apply_variable(flags, name, std::string_view{one}.substr(equals + 1));
  }
}

void print_settings(const flag_values& flags, std::ostream& err) {
  for (const auto& one : globals) {
    auto value = flags.text(one.name);
    if (one.kind == flag_kind::list)
      value = "[" + value + "]";
    else if ((one.name == "password" || one.name == "auth-jwt-token") && !value.empty())
      value = "***";
    else if (const auto colon = value.find(':'); one.name == "user" && colon != value.npos)
      value = value.substr(0, colon) + ":***";
    err << variable_of(one) << '=' << value << '\n';
  }
}

client_options connection_of(const flag_values& flags) {
  auto bytes = [&](std::string_view name) {
    constexpr std::int64_t greatest = 0x7fffffff;
    return static_cast<int>(std::clamp<std::int64_t>(flags.integer(name), 0, greatest));
  };
  client_options result;
  result.endpoints = flags.list("endpoints");
  result.dial_timeout = flags.duration("dial-timeout");
  result.command_timeout = flags.duration("command-timeout");
  result.keepalive_time = flags.duration("keepalive-time");
  result.keepalive_timeout = flags.duration("keepalive-timeout");
  result.max_request_bytes = bytes("max-request-bytes");
  result.max_receive_bytes = bytes("max-recv-bytes");
  result.insecure = flags.boolean("insecure-transport");
  result.tls = {.ca = refuse_empty(flags, "cacert"),
                .certificate = refuse_empty(flags, "cert"),
                .key = refuse_empty(flags, "key"),
                .skip_verify = flags.boolean("insecure-skip-tls-verify")};
  return result;
}

} // namespace troupe::ctl
