#include "apps/troupe/flags/help.hpp"

#include "apps/troupe/flags/flag_table.hpp"
#include "apps/troupe/flags/relay_flags.hpp"

#include <sstream>

namespace troupe::options {

namespace {

constexpr std::string_view introduction =
  R"(troupe is a distributed key-value store that serves etcd's v3 API.

Examples:

  # A single member on localhost:2379, with its data in ./default.troupe
  troupe

  # Another name, data directory and client port
  troupe --name n1 --data-dir n1.data \
    --listen-client-urls http://127.0.0.1:12379 --advertise-client-urls http://127.0.0.1:12379

  # The first of three members; start n2 and n3 likewise, each with its own name and URLs
  troupe --name n1 \
    --listen-client-urls http://0.0.0.0:2379 --advertise-client-urls http://10.0.0.1:2379 \
    --listen-peer-urls http://10.0.0.1:2380 --initial-advertise-peer-urls http://10.0.0.1:2380 \
    --initial-cluster n1=http://10.0.0.1:2380,n2=http://10.0.0.2:2380,n3=http://10.0.0.3:2380

  # Serve clients over TLS, and require their certificates
  troupe --listen-client-urls https://0.0.0.0:2379 --advertise-client-urls https://10.0.0.1:2379 \
    --cert-file n1.crt --key-file n1.key --trusted-ca-file ca.crt --client-cert-auth

  # Keep one hour of history, and allow 8 GiB of data
  troupe --auto-compaction-retention 1h --quota-backend-bytes 8G
)";

constexpr std::string_view common_flags[] = {"name",
                                             "data-dir",
                                             "listen-client-urls",
                                             "advertise-client-urls",
                                             "listen-peer-urls",
                                             "initial-advertise-peer-urls",
                                             "initial-cluster",
                                             "initial-cluster-state",
                                             "auto-compaction-retention",
                                             "quota-backend-bytes",
                                             "log-level"};

/// Indents `text` and breaks it into lines of at most 100 columns.
std::string paragraph(const std::string& text) {
  constexpr std::size_t width = 100;
  const std::string margin = "   ";
  std::string result;
  auto line = margin;
  std::istringstream words{text};
  for (std::string word; words >> word; line += " " + word) {
    if (line.size() + 1 + word.size() > width) {
      result += line + "\n";
      line = margin;
    }
  }
  return result + line + "\n";
}

std::string remark(const server_flag& which) {
  switch (which.treated) {
  case treatment::no_effect:
    return " (accepted, no effect)";
  case treatment::refused:
    return " (refused: " + std::string{which.missing} + ")";
  case treatment::old:
    return " (accepted with a warning)";
  default:
    return "";
  }
}

std::string describe(const server_flag& which) {
  auto result = "  --" + std::string{which.name};
  if (which.kind != flag_kind::ignored && !is_action(which))
    result += " '" + std::string{which.preset} + "'";
  return result + "\n" + paragraph(std::string{which.help} + remark(which));
}

std::string describe_all(const flag_set& flags) {
  std::string result;
  for (const auto& section : flags.sections) {
    result += "\n" + std::string{section.title} + ":\n";
    for (const auto& one : section.flags)
      result += describe(one);
  }
  return result;
}

} // namespace

std::string usage_text() {
  return R"(Usage:

  troupe [flags]
    Start a member.

  troupe relay --endpoints URLS [flags]
    Start a relay, which takes watchers off a cluster. See troupe relay --help.

  troupe grpc-proxy start [flags]
    Start a relay with the flags of etcd's gRPC proxy.

  troupe gateway start [flags]
    Forward TCP connections to the members of a cluster.

  troupe --check [flags]
    List all problems of the settings, certificates and data directory, without starting.

  troupe --version
    Print the versions of Troupe and its libraries.

  troupe -h | --help
    Print examples and all flags.

  troupe --config-file FILE
    Start a member from a YAML file. All other flags and environment variables are ignored.

A flag can also be set in the environment: --data-dir as ETCD_DATA_DIR or TROUPE_DATA_DIR.
Write booleans as --flag or --flag=false, and durations with a unit (100ms, 5s, 1h30m).
Flags that end in -bytes accept the suffixes k, M, G and T (powers of 1024).
)";
}

std::string help_text() {
  auto result = std::string{introduction} + "\nCommon flags (defaults in quotes):\n";
  for (auto name : common_flags)
    result += describe(*find_flag(name));
  return result + "\n" + usage_text() + describe_all(server_flags());
}

std::string relay_usage_text() {
  return R"(Usage:

  troupe relay --endpoints URLS [--listen-client-urls URLS] [flags]
    Start a relay.

  troupe grpc-proxy start [flags]
    Start a relay with the flags of etcd's gRPC proxy.

Add --help to either command for its flags. A flag can also be set in the environment: --password
as TROUPE_RELAY_PASSWORD.
)";
}

std::string relay_help_text(const flag_set& flags) {
  return R"(A relay takes watchers off a cluster. It serves all of them from one upstream watch per prefix,
forwards other calls with the caller's token, and writes no files.

Examples:

  # Serve all keys on localhost:23790
  troupe relay --endpoints http://10.0.0.1:2379,http://10.0.0.2:2379,http://10.0.0.3:2379

  # Serve one prefix of a cluster with TLS and auth
  troupe relay --endpoints https://10.0.0.1:2379 --cacert ca.crt --prefixes /config/ \
    --user relay --password-file relay.password \
    --listen-client-urls https://0.0.0.0:2379 --cert-file relay.crt --key-file relay.key

)" + relay_usage_text()
         + describe_all(flags);
}

std::string gateway_help_text() {
  return R"(A gateway gives clients one fixed address. It forwards each TCP connection to a reachable member,
and passes TLS through.

Usage:

  troupe gateway start --endpoints 10.0.0.1:2379,10.0.0.2:2379,10.0.0.3:2379 [flags]
)" + describe_all(gateway_flags());
}

} // namespace troupe::options
