#pragma once

#include "actors/net/port/tcp_socket.hpp"

#include <functional>
#include <map>
#include <optional>
#include <stdexcept>
#include <string>
#include <sys/types.h>
#include <vector>

namespace troupe::lab_cluster {

/// Ends the command with a message and an exit status.
struct early_exit : std::runtime_error {
  early_exit(int code, const std::string& reason) : std::runtime_error{reason}, status{code} {}

  int status;
};

using variable_map = std::map<std::string, std::string>;

struct program_end {
  /// As a shell reports it.
  int status = 0;
  /// Such as "exit status 1".
  std::string text;
  /// This process got SIGINT, SIGTERM or SIGHUP.
  bool is_interrupt = false;
};

/// Blocks the signals that `child_process::poll` reads, and adopts orphaned descendants. Call it
/// before any thread starts.
void prepare_for_children();

/// The user's program. Only one may exist, on the main thread.
class child_process {
public:
  using line_handler = std::function<void(const std::string&)>;

  /// With `on_line`, the program has no input, and its output is captured. An empty command never
  /// ends. @throws early_exit with status 127 or 126, as a shell.
  child_process(std::vector<std::string> command, const variable_map& variables,
                line_handler on_line);

  /// Kills the program and all its descendants.
  ~child_process();

  /// Waits a moment, and returns nothing if the program still runs. An interrupt `stop`s it.
  std::optional<program_end> poll();

  /// Sends a signal, unless it is 0, and gives the program a few seconds to end.
  void stop(int signal);

private:
  void reap();
  void read_output();

  const line_handler on_line_;
  pid_t pid_ = 0;
  std::optional<program_end> end_;
  unique_socket output_;
  std::string line_;
};

} // namespace troupe::lab_cluster
