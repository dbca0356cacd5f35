#include "apps/troupectl/system/process.hpp"

#include "actors/cli/child_pids.hpp"
#include "apps/troupectl/text/go_text.hpp"

#include <csignal>
#include <cstring>
#include <spawn.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <thread>
#include <unistd.h>

namespace troupe::ctl {

namespace {

constexpr std::chrono::milliseconds poll_interval{10};

std::vector<char*> pointers(std::vector<std::string>& texts) {
  std::vector<char*> result;
  for (auto& one : texts)
    result.push_back(one.data());
  result.push_back(nullptr);
  return result;
}

/// A later variable of a name hides the earlier one.
std::vector<std::string> environment_with(const std::vector<std::string>& variables) {
  std::vector<std::string> result = variables;
  auto name = [](const std::string& one) { return one.substr(0, one.find('=')); };
  for (char** one = environ; *one != nullptr; ++one) {
    bool hidden = false;
    for (const auto& variable : variables)
      hidden = hidden || name(variable) == name(*one);
    if (!hidden)
      result.emplace_back(*one);
  }
  return result;
}

std::string spawn_problem(int error, const std::string& program) {
  if (error == ENOENT && program.find('/') == program.npos)
    return "exec: " + go::quote(program) + ": executable file not found in $PATH";
  std::string text = std::strerror(error);
  text[0] = static_cast<char>(std::tolower(static_cast<unsigned char>(text[0])));
  return "fork/exec " + program + ": " + text;
}

std::string signal_problem(int number) {
  std::string text = strsignal(number);
  text[0] = static_cast<char>(std::tolower(static_cast<unsigned char>(text[0])));
  return "signal: " + text;
}

/// Signals parents first, so that a shell does not go on to its next command.
void signal_trees(const std::set<pid_t>& roots, int signal) {
  for (const pid_t root : roots) {
    const auto children = cli::child_pids(root);
    kill(root, signal);
    signal_trees(children, signal);
  }
}

/// Ends `child` and all other descendants of this process, except the `inherited` children.
void end_descendants(pid_t child, const std::set<pid_t>& inherited) {
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds{2};
  auto left = cli::child_pids(getpid(), inherited);
  left.insert(child);
  for (signal_trees(left, SIGTERM); !left.empty(); left = cli::child_pids(getpid(), inherited)) {
    if (std::chrono::steady_clock::now() > deadline)
      signal_trees(left, SIGKILL);
    std::this_thread::sleep_for(poll_interval);
    for (const pid_t pid : left)
      waitpid(pid, nullptr, WNOHANG);
  }
}

} // namespace

program_end run_program(const std::vector<std::string>& command,
                        const std::vector<std::string>& variables, const std::stop_token& stop) {
  // Such as the `tee` of a shell's process substitution.
  const auto inherited = stop.stop_possible() ? cli::child_pids(getpid()) : std::set<pid_t>{};
  prctl(PR_SET_CHILD_SUBREAPER, stop.stop_possible() ? 1 : 0); // orphans stay descendants
  auto arguments = command;
  auto environment = environment_with(variables);
  posix_spawnattr_t attributes;
  posix_spawnattr_init(&attributes);
  sigset_t none;
  sigemptyset(&none);
  posix_spawnattr_setsigmask(&attributes, &none);
  posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK);
  pid_t child = 0;
  auto error = posix_spawnp(&child, command[0].c_str(), nullptr, &attributes,
                            pointers(arguments).data(), pointers(environment).data());
  posix_spawnattr_destroy(&attributes);
  if (error != 0)
    return {-1, spawn_problem(error, command[0])};
  int status = 0;
  for (pid_t ended = 0; ended != child && (ended >= 0 || errno == EINTR);) {
    if (stop.stop_requested()) {
      end_descendants(child, inherited);
      return {-1, signal_problem(SIGTERM)};
    }
    ended = waitpid(-1, &status, stop.stop_possible() ? WNOHANG : 0);
    if (ended == 0)
      std::this_thread::sleep_for(poll_interval);
  }
  if (WIFSIGNALED(status))
    return {-1, signal_problem(WTERMSIG(status))};
  if (WEXITSTATUS(status) == 0)
    return {};
  return {WEXITSTATUS(status), "exit status " + std::to_string(WEXITSTATUS(status))};
}

} // namespace troupe::ctl
