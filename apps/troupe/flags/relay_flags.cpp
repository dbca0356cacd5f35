#include "apps/troupe/flags/relay_flags.hpp"

#include "apps/troupe/flags/flag_field.hpp"
#include "messages/ensure.hpp"

#include <initializer_list>
#include <troupe/relay.hpp>
#include <vector>

namespace troupe::options {

namespace {

using enum flag_kind;
using treatment::honoured, treatment::no_effect, treatment::refused;

/// Returns `own`, followed by the flags of `other` that have these names.
std::vector<server_flag> with_flags_of(const flag_set& other,
                                       std::initializer_list<std::string_view> names,
                                       std::vector<server_flag> own = {}) {
  for (const auto name : names) {
    const auto* found = other.find(name);
    ensure(found != nullptr, "a borrowed flag exists");
    own.push_back(*found);
  }
  return own;
}

constexpr server_flag upstream_flags[] = {
  {"endpoints", list, field<&relay_config::endpoints>,
   "Comma-separated client URLs of one cluster, or of relays in front of it. Required."},
  {"endpoints-auto-sync-interval", duration, field<&relay_config::endpoints_auto_sync_interval>,
   "Time between reads of the member list, whose voters are then used besides --endpoints. 0 "
   "disables this."},
  {"prefixes", list, field<&relay_config::prefixes>,
   "Comma-separated key prefixes. The relay holds one upstream watch for each, and serves only "
   "watches within them. If empty, all keys."},
  {"user", text, field<&relay_config::user>,
   "User of the upstream watches, who must be able to read the prefixes. Calls of clients never "
   "run as this user."},
  {"password", text, "", honoured,
   "Password of --user. Other local users can read a command line: prefer the environment variable "
   "or --password-file."},
  {"password-file", text, "", honoured,
   "Path to a file whose first line is the password of --user."},
  {"cacert", text, field<&relay_config::upstream_tls, &upstream_tls_config::ca>,
   "Path to the CA certificates that verify the endpoints. If empty, the system's."},
  {"cert", text, field<&relay_config::upstream_tls, &upstream_tls_config::certificate>,
   "Path to the certificate that the relay presents to the endpoints. Calls of clients never run "
   "as its common name."},
  {"key", text, field<&relay_config::upstream_tls, &upstream_tls_config::key>,
   "Path to the private key for --cert."},
  {"allow-anonymous-clients", boolean, field<&relay_config::allow_anonymous_clients>,
   "With --cert, serve clients without a certificate although the cluster has no auth. They can "
   "then read and change all keys."},
  {"insecure-skip-tls-verify", boolean,
   field<&relay_config::upstream_tls, &upstream_tls_config::skip_verify>,
   "Do not verify the certificates of the endpoints. For tests only."},
  {"dial-keepalive-time", duration, field<&relay_config::upstream_keepalive_time>,
   "Time between keepalive pings to the endpoints. A value below 10s means 10s."},
  {"dial-keepalive-timeout", duration, field<&relay_config::upstream_keepalive_timeout>,
   "Time to wait for the response to such a ping before closing the connection."},
};

constexpr server_flag relay_limit_flags[] = {
  {"memory-budget-bytes", bytes, field<&relay_config::memory_budget_bytes>,
   "Memory for recent events, unsent output and forwarded calls, at least 16M. The default is "
   "lowered to half of a cgroup memory limit."},
  {"max-catch-ups", count, field<&relay_config::max_catch_ups>.at_least(1),
   "Maximum number of upstream streams that read revisions older than the recent events."},
  {"max-request-bytes", bytes, field<&relay_config::max_request_bytes>,
   "The cluster's --max-request-bytes. The relay accepts messages that are up to 512 KiB larger."},
};

std::vector<server_flag> relay_listener_flags() {
  return with_flags_of(
    server_flags(),
    {"listen-metrics-urls", "listen-subscription-urls", "max-remote-subscriptions",
     "client-io-threads", "max-concurrent-streams", "grpc-keepalive-min-time",
     "grpc-keepalive-interval", "grpc-keepalive-timeout", "watch-progress-notify-interval",
     "enable-grpc-gateway", "cors", "host-whitelist"},
    {{"listen-client-urls", urls, "http://localhost:23790", honoured,
      "Comma-separated URLs to listen on for gRPC and HTTP clients. The host must be an IP address "
      "or localhost. The scheme is http, https, unix or unixs."},
     {"advertise-client-urls", list, field<&relay_config::advertise_client_urls>,
      "Comma-separated URLs that replace the members' client URLs in MemberList responses, so that "
      "clients which sync their endpoints stay on relays. If empty, responses are not changed."}});
}

std::vector<server_flag> relay_tls_flags() {
  return with_flags_of(
    server_flags(), {"client-crl-file", "client-cert-allowed-cn", "client-cert-allowed-hostname"},
    {{"cert-file", text, "", honoured, "Path to the certificate for the relay's TLS listeners."},
     {"key-file", text, "", honoured, "Path to the private key for --cert-file."},
     {"trusted-ca-file", text, "", honoured,
      "Path to the CA certificates that verify clients. If set, clients need a certificate. It "
      "names no user: with auth enabled, they need a token too."},
     {"cipher-suites", list, "", honoured,
      "Comma-separated IANA names of the TLS 1.2 cipher suites that clients may use. If empty, "
      "ECDHE with AES-GCM or ChaCha20."},
     {"tls-min-version", text, "TLS1.2", honoured,
      "Minimum TLS version of the listeners: TLS1.2 or TLS1.3. It does not apply to the "
      "endpoints."},
     {"tls-max-version", text, "", honoured,
      "Maximum TLS version of the listeners: TLS1.2 or TLS1.3. If empty, TLS1.3."}});
}

constexpr std::string_view no_registration = "a relay does not register itself in the cluster";

constexpr server_flag proxy_own_flags[] = {
  {"endpoints", list, "127.0.0.1:2379", honoured,
   "Comma-separated client endpoints of one cluster, or of relays in front of it."},
  {"discovery-srv", text, "", honoured, "DNS domain whose SRV records list the endpoints."},
  {"discovery-srv-name", text, "", honoured, "Suffix of the SRV record names for --discovery-srv."},
  {"insecure-discovery", boolean, "false", honoured,
   "Accept SRV records of endpoints without TLS, and certificates that do not name the domain."},
  {"listen-addr", text, "127.0.0.1:23790", honoured,
   "IP address and port to listen on for clients. It uses TLS if --cert-file is set."},
  {"advertise-client-url", text, "${listen-addr}", honoured,
   "Replaces the members' client URLs in MemberList responses. If empty, responses are not "
   "changed."},
  {"metrics-addr", urls, "", honoured, "URL of an additional listener for /metrics and /health."},
  {"max-send-bytes", bytes, "1572864", honoured,
   "Maximum size of a request in bytes. The relay accepts messages that are up to 512 KiB larger."},
  {"listen-cipher-suites", list, "", honoured,
   "Comma-separated TLS 1.2 cipher suites that clients may use. If empty, the defaults."},
  {"debug", boolean, "false", honoured, "Same as --log-level debug."},
  {"data-dir", text, "default.proxy", no_effect, "Path to a directory for generated certificates."},
  {"self-signed-cert-validity", count, "1", no_effect, "Validity of such certificates in years."},
  {"permit-without-stream", boolean, "false", no_effect, "Ping the endpoints without open calls."},
  {"namespace", text, "", refused, "Prefix to add to all keys.",
   "a relay does not rewrite keys; use a namespace in the clients"},
  {"auto-tls", boolean, "false", refused, "Serve TLS with a generated certificate.",
   "a relay writes no files; use --cert-file and --key-file"},
  {"max-recv-bytes", bytes, "2147483647", refused, "Maximum size of a response in bytes.",
   "a relay does not limit responses; use --max-response-bytes on Troupe members"},
  {"resolver-prefix", text, "", refused, "Key prefix under which proxies register.",
   no_registration},
  {"resolver-ttl", count, "0", refused, "TTL of that registration in seconds.", no_registration},
  {"enable-pprof", boolean, "false", refused, "Serve Go's profiles under /debug/pprof/.",
   "Go's profiles do not exist in Troupe"},
  {"experimental-serializable-ordering", boolean, "false", refused,
   "Keep the revisions of serializable reads from decreasing across endpoints.",
   "a relay does not order serializable reads; use linearizable reads"},
  {"experimental-leasing-prefix", text, "", refused, "Key prefix for leased, cached reads.",
   "a relay does not lease keys"},
  {"experimental-enable-grpc-logging", boolean, "false", refused, "Log all requests and responses.",
   "a relay does not log requests, which can hold passwords"},
};

} // namespace

const flag_set& relay_flags() {
  static const auto logging =
    with_flags_of(server_flags(), {"log-level", "log-format", "log-outputs", "enable-log-rotation",
                                   "log-rotation-config-json", "version", "help"});
  static const flag_section sections[] = {{"Upstream", upstream_flags},
                                          {"Listeners", relay_listener_flags()},
                                          {"Listener TLS", relay_tls_flags()},
                                          {"Limits", relay_limit_flags},
                                          {"Logging and help", logging}};
  static const flag_set flags{sections, {"TROUPE_RELAY_"}, true};
  return flags;
}

const flag_set& grpc_proxy_flags() {
  static const auto of_etcd = with_flags_of(
    relay_flags(),
    {"endpoints-auto-sync-interval", "cacert", "cert", "key", "insecure-skip-tls-verify",
     "dial-keepalive-time", "dial-keepalive-timeout", "cert-file", "key-file", "trusted-ca-file",
     "client-crl-file", "tls-min-version", "tls-max-version", "max-concurrent-streams",
     "grpc-keepalive-min-time", "grpc-keepalive-interval", "grpc-keepalive-timeout"},
    {std::begin(proxy_own_flags), std::end(proxy_own_flags)});
  static const auto of_relay = with_flags_of(
    relay_flags(), {"prefixes", "user", "password", "password-file", "memory-budget-bytes",
                    "max-catch-ups", "log-level", "log-format", "log-outputs",
                    "enable-log-rotation", "log-rotation-config-json", "version", "help"});
  static const flag_section sections[] = {{"Flags of etcd", of_etcd},
                                          {"Flags of troupe relay", of_relay}};
  static const flag_set flags{sections, {"TROUPE_RELAY_"}, true};
  return flags;
}

const flag_set& gateway_flags() {
  static const auto all = with_flags_of(
    grpc_proxy_flags(), {"discovery-srv", "discovery-srv-name", "version", "help"},
    {{"listen-addr", text, "127.0.0.1:23790", honoured, "Host and port to listen on."},
     {"endpoints", list, "127.0.0.1:2379", honoured,
      "Comma-separated client endpoints of one cluster."},
     {"retry-delay", duration, "1m0s", honoured,
      "Time for which an endpoint that has failed is tried only after all others."},
     {"insecure-discovery", boolean, "false", honoured,
      "Accept SRV records of endpoints without TLS, and verify no certificates."},
     {"trusted-ca-file", text, "", honoured,
      "Path to the CA certificates that verify the endpoints of --discovery-srv at the start."}});
  static const flag_section sections[] = {{"Flags", all}};
  static const flag_set flags{sections, {}, true};
  return flags;
}

} // namespace troupe::options
