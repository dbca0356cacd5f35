#pragma once

#include "apps/troupe/options/server_options.hpp"

#include <optional>
#include <span>
#include <string>
#include <troupe/relay.hpp>
#include <vector>

namespace troupe::options {

/// A command line of `troupe relay` or `troupe grpc-proxy start`, with its environment.
struct relay_options {
  action wanted = action::run;
  relay_config relay;
  /// If set, the endpoints come from its SRV records, and those of `relay` are only a fallback.
  std::optional<dial::srv_domain> srv;
  bool insecure_discovery = false;
  log::settings log;
  std::optional<log::rotation_settings> log_rotation;
  std::vector<notice> notices;
  /// False: the memory budget is the default, which a cgroup limit may lower.
  bool memory_budget_is_set = false;
  /// False: the number of client I/O threads follows the available CPUs.
  bool client_io_threads_is_set = false;
};

/// Reads the arguments that follow `relay`. @throws option_error
relay_options read_relay_command(std::span<const std::string> arguments,
                                 const environment& variables);

/// Reads the arguments that follow `grpc-proxy`. @throws option_error
relay_options read_grpc_proxy_command(std::span<const std::string> arguments,
                                      const environment& variables);

} // namespace troupe::options
