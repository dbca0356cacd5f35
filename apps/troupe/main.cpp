#include "actors/node/launch_error.hpp"
#include "actors/runtime/log/unlimited_log.hpp"
#include "apps/troupe/flags/help.hpp"
#include "apps/troupe/flags/redacted_arguments.hpp"
#include "apps/troupe/flags/relay_flags.hpp"
#include "apps/troupe/gateway_command.hpp"
#include "apps/troupe/options/server_options.hpp"
#include "apps/troupe/preflight.hpp"
#include "apps/troupe/process/thread_limit.hpp"
#include "apps/troupe/serve.hpp"
#include "apps/troupe/version.hpp"
#include "storage/fs/standard_streams.hpp"
#include "storage/storage_error.hpp"

#include <cerrno>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <exception>
#include <filesystem>
#include <span>
#include <string>
#include <string_view>
#include <sysexits.h>
#include <troupe/log.hpp>
#include <unistd.h>
#include <vector>

namespace {

using namespace troupe;

void print(std::FILE* to, const std::string& text) {
  std::fwrite(text.data(), 1, text.size(), to);
  std::fflush(to);
}

/// Under the name `etcd`, the log is JSON on a terminal too, unless --log-format is set.
log::format resolve_log_format(log::format wanted) {
  const bool is_etcd = std::string_view{program_invocation_short_name} == "etcd";
  return is_etcd && wanted == log::format::automatic ? log::format::json : wanted;
}

/// Returns etcd's status, unless a service manager needs to know that a restart cannot help.
int exit_status(int as_etcd, bool is_permanent) {
  return is_permanent && std::getenv("NOTIFY_SOCKET") != nullptr ? EX_CONFIG : as_etcd;
}

/// Returns whether `directory` may be on a volume that is not mounted yet.
bool may_be_unmounted(const std::filesystem::path& directory) {
  std::error_code error;
  return !directory.empty() && (std::filesystem::is_empty(directory, error) || error);
}

/// Returns whether a start failed because the member must not use its data directory. Damage does
/// not count: a volume that is not mounted yet looks the same.
bool is_directory_refused(const launch_error& error, const node_config& config) try {
  if (may_be_unmounted(config.data_dir) || may_be_unmounted(config.wal_dir))
    return false;
  std::rethrow_if_nested(error);
  return false;
} catch (const storage::storage_error& cause) {
  return cause.code() == errc::data_foreign || cause.code() == errc::data_outdated
         || cause.code() == errc::data_newer;
} catch (const std::exception&) {
  return false;
}

/// As etcd: a command line that cannot be read shows the usage, a wrong setting is a line of the
/// log.
int refuse(const options::option_error& error, const std::string& command = "") {
  if (error.exit_code == 2)
    print(stderr, std::string{error.what()} + "\n"
                    + (command.empty() || command == "gateway" ? options::usage_text()
                                                               : options::relay_usage_text()));
  else
    for (const auto& problem : error.problems)
      log::write_unlimited(
        log::level::error, "failed to verify flags",
        {{"error", problem},
         {"hint",
          command.empty()
            ? "add --check to list all problems and ignored settings, or see 'troupe --help'"
            : "see 'troupe " + command + " --help'"}});
  return exit_status(error.exit_code, !error.is_transient);
}

int fail(const std::exception& error, bool is_permanent) {
  log::fatal("failed to start", {{"error", error.what()}});
  return exit_status(1, is_permanent);
}

int run(const options::command& command) try {
  switch (command.wanted) {
  case options::action::show_help:
    print(stdout, options::help_text());
    return 0;
  case options::action::show_version:
    print(stdout, version_text());
    return 0;
  case options::action::check:
    return run_preflight(command.server);
  case options::action::run:
    return serve(command.server);
  }
  return 1;
} catch (const launch_error& error) {
  return fail(error, is_directory_refused(error, command.server.node));
}

/// Runs `troupe relay` or `troupe grpc-proxy`.
int run_relay(const std::string& command, std::span<const std::string> arguments) try {
  const bool is_proxy = command == "grpc-proxy";
  const auto read = is_proxy ? options::read_grpc_proxy_command : options::read_relay_command;
  auto wanted = read(arguments, options::process_environment());
  wanted.log.shape = resolve_log_format(wanted.log.shape);
  if (wanted.wanted == options::action::run)
    return serve(wanted);
  const auto& flags = is_proxy ? options::grpc_proxy_flags() : options::relay_flags();
  print(stdout, wanted.wanted == options::action::show_help ? options::relay_help_text(flags)
                                                            : version_text());
  return 0;
} catch (const options::option_error& error) {
  return refuse(error, command);
}

int run_gateway(std::span<const std::string> arguments) try {
  run_gateway_command(arguments);
  return 0;
} catch (const options::option_error& error) {
  return refuse(error, "gateway");
}

/// As in etcd, neither a client that goes away nor a log rotation's signal ends the process. A
/// handler that a profiler has installed stays.
void ignore_signals() {
  std::vector<int> numbers{SIGPIPE, SIGUSR1, SIGUSR2, SIGALRM, SIGVTALRM,
                           SIGPROF, SIGIO,   SIGPWR,  SIGXCPU, SIGXFSZ};
  for (int number = SIGRTMIN; number <= SIGRTMAX; ++number)
    numbers.push_back(number);
  for (const int number : numbers)
    if (struct sigaction now{}; sigaction(number, nullptr, &now) == 0 && now.sa_handler == SIG_DFL)
      std::signal(number, SIG_IGN);
}

} // namespace

int main(int argc, char** argv) {
  reserve_standard_streams();
  ignore_signals();
  // There is nothing to reload. Closing a terminal still ends the process that runs in it.
  if (isatty(STDIN_FILENO) == 0 && isatty(STDERR_FILENO) == 0)
    std::signal(SIGHUP, SIG_IGN);
  block_end_signals();
  capture_dependency_logs();
  thread_limit::begin_startup();
  try {
    if (const auto shape = resolve_log_format(log::format::automatic);
        shape != log::format::automatic)
      log::configure({.shape = shape});
    std::vector<std::string> arguments(argv + 1, argv + argc);
    if (!arguments.empty() && (arguments.front() == "relay" || arguments.front() == "grpc-proxy"))
      return run_relay(arguments.front(), std::span{arguments}.subspan(1));
    if (!arguments.empty() && arguments.front() == "gateway")
      return run_gateway(std::span{arguments}.subspan(1));
    auto command = options::read_command(arguments, options::process_environment());
    command.server.node.command_line =
      options::redacted_arguments(std::vector<std::string>(argv, argv + argc));
    command.server.log.shape = resolve_log_format(command.server.log.shape);
    return run(command);
  } catch (const options::option_error& error) {
    return refuse(error);
  } catch (const std::exception& error) {
    return fail(error, false);
  }
}
