#pragma once

#include "actors/node/node_config.hpp"
#include "actors/runtime/log/log.hpp"
#include "actors/runtime/log/rotation_settings.hpp"
#include "apps/troupe/flags/problem_list.hpp"
#include "apps/troupe/options/command_line.hpp"
#include "apps/troupe/options/discovery_options.hpp"
#include "apps/troupe/options/environment.hpp"

#include <optional>
#include <span>
#include <string>
#include <vector>

namespace troupe::options {

/// A line for the log once it is set up.
struct notice {
  log::level at;
  std::string message;
  std::vector<log::field> with;
};

/// All that the daemon was told.
struct server_options {
  node_config node;
  /// If it names a method, `node` has no initial cluster yet.
  discovery_options discovery;
  log::settings log;
  std::optional<log::rotation_settings> log_rotation;
  /// "name=url,...": for the log.
  std::string initial_cluster;
  std::vector<notice> notices;
  /// False: the memory budget is the default, which a cgroup limit may lower.
  bool memory_budget_is_set = false;
  /// False: the number of client I/O threads follows the available CPUs.
  bool client_io_threads_is_set = false;
  /// Only with --check. If there are any, the other fields hold just the listeners and files that
  /// can still be checked.
  std::vector<std::string> problems;
};

struct command {
  action wanted = action::run;
  server_options server;
};

/// The whole way from arguments, variables and configuration file to a node's configuration.
/// @throws option_error: nothing is started then.
command read_command(std::span<const std::string> arguments, const environment& variables);

/// Checks the settings against each other and against what this release can do.
/// @throws option_error (1), in etcd's words where etcd has them.
server_options check(const settings& given);

} // namespace troupe::options
