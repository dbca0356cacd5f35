#pragma once

#include "actors/cli/usage_error.hpp"
#include "actors/client/dial/address.hpp"
#include "actors/client/dial/tls_credentials.hpp"

#include <cstdint>
#include <span>
#include <string>
#include <vector>

namespace troupe::bench {

enum class command : std::uint8_t {
  help,
  put,
  range,
  watch_create,
  watch_fanout,
  lease_grant,
  lease_keepalive,
  lease_expire,
  kubernetes,
  kubernetes_nodes,
  kubernetes_scale,
  queue,
  fleet,
};

using endpoint = dial::address;

/// What the command line says. A field whose flag the command does not have is at its default here;
/// the others start from the presets of the command (flag_table.cpp), which --help shows.
struct settings {
  command wanted = command::help;
  /// For command::help: what to print.
  std::string help_text;

  std::string endpoint_list; // as given
  std::vector<endpoint> endpoints;
  std::string ca_file, certificate_file, key_file;
  bool skip_verify = false;
  std::string user; // empty: no login
  std::string password;

  std::uint64_t connections = 1;
  /// In all, not per connection.
  std::uint64_t streams = 1;
  std::uint64_t threads = 1;

  /// 0: as many as fit into the duration.
  std::uint64_t total = 0;
  /// 0: until `total` is reached.
  double duration_seconds = 0;
  /// Calls per second; 0: closed loop.
  double rate = 0;

  std::uint64_t keys = 1;
  std::uint64_t first = 0;
  std::uint64_t key_size = 32;
  std::uint64_t value_size = 0;
  std::string prefix;
  std::uint64_t seed = 0;
  bool serializable = false;
  std::uint64_t keys_per_range = 1;
  bool from_prefix = false;
  std::uint64_t verify = 0;

  std::uint64_t watchers = 0;
  std::uint64_t pipeline = 1;
  std::uint64_t on_key = 0; // at most `watchers`
  std::uint64_t puts = 0;
  /// Puts of the watched key for `duration_seconds`; else `puts` single ones.
  bool steady = false;
  std::uint64_t stall = 0;
  double hold_seconds = 0;

  std::uint64_t leases = 0;
  std::uint64_t ttl_seconds = 0;
  bool together = false;
  bool attach = false;

  double renewal_rate = 0; // per second
  double page_rate = 0;    // per second
  std::uint64_t nodes = 0;
  double churn = 1;
  double speed = 1;
  bool random_values = false;
  bool compact_other_keys = false;

  std::uint64_t clients = 0;
  std::uint64_t quiet_watches = 0, busy_watches = 0; // per client
  double history_megabytes = 0;
  bool disconnect = false;
  std::string writer_endpoint_list; // as given
  std::vector<endpoint> writer_endpoints;

  bool handshake = false;
  std::string calls_to; // empty: nowhere

  std::uint64_t server_pid = 0; // 0: none
  double timeout_seconds = 30;
  std::string output;

  dial::tls_flags tls() const {
    return {
      .ca = ca_file, .certificate = certificate_file, .key = key_file, .skip_verify = skip_verify};
  }
};

using cli::usage_error;

/// @param arguments after the program's name.
/// @throws usage_error
settings read_settings(std::span<const std::string> arguments);

} // namespace troupe::bench
