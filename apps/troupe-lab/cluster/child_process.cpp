#include "apps/troupe-lab/cluster/child_process.hpp"

#include "actors/cli/child_pids.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <csignal>
#include <cstring>
#include <fcntl.h>
#include <fmt/format.h>
#include <poll.h>
#include <set>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <system_error>
#include <unistd.h>
#include <utility>

namespace troupe::lab_cluster {

namespace {

constexpr std::chrono::seconds grace_period{5};
constexpr std::size_t max_line_bytes = 1'000;

sigset_t stop_signals;
/// From before `exec`, such as the `tee` of a shell's process substitution.
std::set<pid_t> inherited_children;

program_end ended_by(int signal, bool is_interrupt) {
  return {128 + signal,
          fmt::format("{} by signal {} ({})", is_interrupt ? "interrupted" : "killed", signal,
                      ::strsignal(signal)),
          is_interrupt};
}

/// Returns the ends for reading and for writing.
std::pair<unique_socket, unique_socket> make_pipe() {
  std::array<int, 2> ends{};
  if (::pipe2(ends.data(), O_CLOEXEC) != 0)
    throw std::system_error{errno, std::generic_category(), "cannot create a pipe"};
  return {unique_socket{ends[0]}, unique_socket{ends[1]}};
}

std::vector<std::string> environment_with(const variable_map& variables) {
  std::vector<std::string> all;
  for (char* const* each = environ; *each != nullptr; ++each)
    if (!variables.contains(std::string{*each, std::strcspn(*each, "=")}))
      all.emplace_back(*each);
  for (const auto& [name, value] : variables)
    all.push_back(fmt::format("{}={}", name, value));
  return all;
}

/// The result ends with a null pointer.
std::vector<char*> pointers_to(std::vector<std::string>& words) {
  std::vector<char*> pointers(words.size() + 1);
  std::ranges::transform(words, pointers.begin(), [](auto& word) { return word.data(); });
  return pointers;
}

/// Runs after `fork`, so it must not allocate: another thread may have held the allocator's lock.
/// Writes `errno` to `errors` if it fails.
[[noreturn]] void execute(char* const* arguments, char* const* environment,
                          const unique_socket& output, int errors) {
  ::prctl(PR_SET_PDEATHSIG, SIGKILL);
  sigset_t none;
  sigemptyset(&none);
  pthread_sigmask(SIG_SETMASK, &none, nullptr);
  for (const int number : {SIGINT, SIGPIPE})
    ::signal(number, SIG_DFL);
  if (output) {
    ::dup2(::open("/dev/null", O_RDONLY | O_CLOEXEC), STDIN_FILENO);
    ::dup2(output.get(), STDOUT_FILENO);
    ::dup2(output.get(), STDERR_FILENO);
  }
  ::execvpe(arguments[0], arguments, environment);
  const int error = errno;
  std::ignore = ::write(errors, &error, sizeof error);
  ::_exit(1);
}

} // namespace

void prepare_for_children() {
  sigemptyset(&stop_signals);
  sigaddset(&stop_signals, SIGINT);
  sigaddset(&stop_signals, SIGTERM);
  // nohup ignores it.
  if (struct sigaction set{}; ::sigaction(SIGHUP, nullptr, &set) == 0 && set.sa_handler != SIG_IGN)
    sigaddset(&stop_signals, SIGHUP);
  pthread_sigmask(SIG_BLOCK, &stop_signals, nullptr);
  ::signal(SIGPIPE, SIG_IGN);
  ::signal(SIGCHLD, SIG_DFL);
  ::prctl(PR_SET_CHILD_SUBREAPER, 1);
  inherited_children = cli::child_pids(::getpid());
}

child_process::child_process(std::vector<std::string> command, const variable_map& variables,
                             line_handler on_line)
    : on_line_{std::move(on_line)} {
  if (command.empty())
    return;
  auto settings = environment_with(variables);
  const auto environment = pointers_to(settings);
  const auto arguments = pointers_to(command);
  unique_socket output;
  if (on_line_)
    std::tie(output_, output) = make_pipe();
  auto [errors, errors_of_child] = make_pipe();
  pid_ = ::fork();
  if (pid_ == 0)
    execute(arguments.data(), environment.data(), output, errors_of_child.get());
  int error = errno;
  ::close(errors_of_child.release());
  if (pid_ < 0 || ::read(errors.get(), &error, sizeof error) > 0)
    throw early_exit{error == ENOENT ? 127 : 126,
                     fmt::format("cannot run {:?}: {}", command[0], std::strerror(error))};
}

// The children of a killed process become children of this one.
child_process::~child_process() {
  const auto kill_child = [](pid_t pid) {
    return ::kill(pid, SIGKILL) == 0 && ::waitpid(pid, nullptr, 0) > 0;
  };
  while (std::ranges::count_if(cli::child_pids(::getpid(), inherited_children), kill_child) > 0) {
  }
}

std::optional<program_end> child_process::poll() {
  reap();
  siginfo_t signal{};
  if (const timespec no_wait{}; ::sigtimedwait(&stop_signals, &signal, &no_wait) < 0)
    return end_;
  // A terminal sends its signals to the program too.
  stop(signal.si_code == SI_KERNEL ? 0 : signal.si_signo);
  return ended_by(signal.si_signo, true);
}

void child_process::stop(int signal) {
  if (pid_ == 0 || end_)
    return;
  ::kill(pid_, signal);
  const auto end = std::chrono::steady_clock::now() + grace_period;
  while (!end_ && std::chrono::steady_clock::now() < end)
    reap();
}

void child_process::reap() {
  int status = 0;
  for (auto ended = ::waitpid(-1, &status, WNOHANG); ended > 0;
       ended = ::waitpid(-1, &status, WNOHANG))
    if (ended == pid_)
      end_ = WIFEXITED(status) ? program_end{WEXITSTATUS(status),
                                             fmt::format("exit status {}", WEXITSTATUS(status))}
                               : ended_by(WTERMSIG(status), false);
  read_output();
  if (end_ && !line_.empty())
    on_line_(std::exchange(line_, {}));
}

// One read empties the pipe, whose capacity is 64 KiB.
void child_process::read_output() {
  pollfd readable{output_.get(), POLLIN, 0};
  if (::poll(&readable, 1, end_ ? 0 : 10) <= 0)
    return;
  std::string bytes(std::size_t{64} << 10, '\0');
  bytes.resize(std::max<ssize_t>(::read(output_.get(), bytes.data(), bytes.size()), 0));
  if (bytes.empty())
    output_ = {};
  for (const char byte : bytes) {
    if (byte == '\n' || line_.size() == max_line_bytes)
      on_line_(std::exchange(line_, {}));
    if (byte != '\n')
      line_ += byte;
  }
}

} // namespace troupe::lab_cluster
