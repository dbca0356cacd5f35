#include "actors/lab/run/crash_reporter.hpp"

#include <array>
#include <cerrno>
#include <charconv>
#include <condition_variable>
#include <cstdio>
#include <cstdlib>
#include <fmt/format.h>
#include <memory>
#include <mutex>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <system_error>
#include <unistd.h>

namespace troupe::lab::detail {

namespace {

constexpr std::uint64_t placeholder_seed = 9'081'726'354'453'627'180;
constexpr std::string_view placeholder_text = "9081726354453627180";
constexpr std::string_view process_ended = "the run ended the process";

struct fatal_signal {
  int number;
  std::string_view cause;
  struct sigaction previous = {};
};

std::array<fatal_signal, 5> fatal_signals{{
  {SIGABRT, "SIGABRT: a failed assert, abort or std::terminate"},
  {SIGSEGV, "SIGSEGV: an invalid memory access or a stack overflow"},
  {SIGBUS, "SIGBUS: an invalid memory access"},
  {SIGFPE, "SIGFPE: an arithmetic error, such as a division by zero"},
  {SIGILL, "SIGILL: an illegal instruction or a trap"},
}};

/// The handlers are installed while any reporter exists.
std::mutex handlers_mutex;
unsigned handler_users = 0;

thread_local const crash_reporter::scope* current_scope = nullptr;

void on_fatal_signal(int number, siginfo_t* info, void* /*context*/) {
  for (const auto& each : fatal_signals)
    if (each.number == number) {
      crash_reporter::scope::report_current(each.cause);
      ::sigaction(number, &each.previous, nullptr);
    }
  // A hardware fault repeats on return, with its address for a sanitizer or a core dump.
  if (info->si_code <= 0)
    ::raise(number);
}

void on_process_exit() {
  if (!crash_reporter::scope::report_current("it called exit"))
    return;
  std::fflush(stdout);
  ::_exit(1);
}

/// `exit` destroys this before any static object, which the other runs may still use.
struct thread_exit_hook {
  ~thread_exit_hook() {
    on_process_exit();
  }
};

void install_handlers() {
  const std::scoped_lock lock{handlers_mutex};
  [[maybe_unused]] static const int once = std::at_quick_exit(on_process_exit);
  struct sigaction action = {};
  action.sa_sigaction = on_fatal_signal;
  action.sa_flags = SA_SIGINFO | SA_ONSTACK;
  if (handler_users++ == 0)
    for (auto& each : fatal_signals)
      ::sigaction(each.number, &action, &each.previous);
}

void restore_handlers() {
  const std::scoped_lock lock{handlers_mutex};
  if (--handler_users == 0)
    for (const auto& each : fatal_signals)
      ::sigaction(each.number, &each.previous, nullptr);
}

void write_to_stderr(std::initializer_list<std::string_view> parts) {
  for (auto part : parts)
    while (!part.empty()) {
      const auto written = ::write(STDERR_FILENO, part.data(), part.size());
      if (written > 0)
        part.remove_prefix(static_cast<std::size_t>(written));
      else if (errno != EINTR)
        return;
    }
}

} // namespace

crash_reporter::scope::scope(crash_reporter& reporter, std::uint64_t seed, activity doing)
    : reporter_{reporter}, signal_stack_(64 * 1024) {
  for (std::size_t i = 0; slot_ == nullptr; i = (i + 1) % reporter.slots_.size())
    if (auto free = activity::none; reporter.slots_[i].doing.compare_exchange_strong(free, doing))
      slot_ = &reporter.slots_[i];
  slot_->seed = seed;
  const stack_t stack{
    .ss_sp = signal_stack_.data(), .ss_flags = 0, .ss_size = signal_stack_.size()};
  ::sigaltstack(&stack, &previous_stack_);
  step_progress::of_thread = &slot_->progress;
  thread_local const thread_exit_hook on_exit;
  current_scope = this;
}

crash_reporter::scope::~scope() {
  current_scope = nullptr;
  step_progress::begin_step();
  step_progress::of_thread = nullptr;
  ::sigaltstack(&previous_stack_, nullptr);
  slot_->doing = activity::none;
}

bool crash_reporter::scope::report_current(std::string_view cause) {
  if (current_scope != nullptr)
    current_scope->reporter_.report_once(*current_scope->slot_, process_ended, cause);
  return current_scope != nullptr;
}

crash_reporter::crash_reporter(std::string name,
                               const std::function<std::string(std::uint64_t)>& replay_of_seed,
                               unsigned jobs, std::chrono::milliseconds step_timeout)
    : name_{std::move(name)}, replay_{replay_of_seed(placeholder_seed)} {
  void* shared =
    ::mmap(nullptr, jobs * sizeof(slot), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
  if (shared == MAP_FAILED)
    throw std::system_error{errno, std::generic_category(), "cannot allocate shared memory"};
  slots_ = {static_cast<slot*>(shared), jobs};
  std::uninitialized_default_construct(slots_.begin(), slots_.end());
  // A crash would lose what the program has printed so far.
  std::fflush(stdout);
  start_monitor();
  if (step_timeout.count() > 0)
    watchdog_ = std::jthread{[=, this](const std::stop_token& stop) { watch(stop, step_timeout); }};
  install_handlers();
}

crash_reporter::~crash_reporter() {
  restore_handlers();
  watchdog_ = {};
  if (monitor_ > 0) {
    ::send(monitor_socket_, "", 1, MSG_NOSIGNAL);
    while (::waitpid(monitor_, nullptr, 0) < 0 && errno == EINTR) {
    }
  }
  if (monitor_socket_ >= 0)
    ::close(monitor_socket_);
  ::munmap(slots_.data(), slots_.size_bytes());
}

void crash_reporter::start_monitor() {
  // The runs do not need the monitor, so a failure to start it is not an error.
  std::array<int, 2> ends{};
  if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends.data()) != 0)
    return;
  monitor_socket_ = ends[1];
  monitor_ = ::fork();
  if (monitor_ != 0) {
    ::close(ends[0]);
    return;
  }
  // The parent may have threads, so only async-signal-safe calls follow.
  ::close(ends[1]);
  ::dup2(ends[0], STDIN_FILENO);
  ::close_range(STDERR_FILENO + 1, ~0U, 0);
  char dismissal = 0;
  if (TEMP_FAILURE_RETRY(::read(STDIN_FILENO, &dismissal, 1)) == 0)
    for (const auto& run : slots_)
      if (run.doing != activity::none)
        print("INTERRUPTED", run, "the process ended during the run",
              "it was killed, ran out of memory or called _exit; each run in progress is listed");
  ::_exit(0);
}

void crash_reporter::watch(const std::stop_token& stop, std::chrono::milliseconds step_timeout) {
  // Counting ticks ignores the time in which the process is suspended or stopped in a debugger.
  constexpr unsigned ticks_per_timeout = 20;
  const auto tick = std::chrono::microseconds{step_timeout} / ticks_per_timeout;
  const auto cause = fmt::format("a handler or checker loops or blocks; if it is only slow, raise "
                                 "the step timeout of {} ms (--step-timeout)",
                                 step_timeout.count());
  std::mutex mutex;
  std::unique_lock lock{mutex};
  std::condition_variable_any never_notified;
  while (!never_notified.wait_for(lock, stop, tick, [&] { return stop.stop_requested(); }))
    for (auto& run : slots_) {
      const activity doing = run.doing;
      const auto limit = ticks_per_timeout * run.progress.allowance;
      if (doing != activity::none && doing != activity::writing_files
          && ++run.progress.idle_ticks > limit) {
        report_once(run, "the run hangs", cause);
        ::_exit(1);
      }
    }
}

void crash_reporter::report_once(const slot& run, std::string_view property,
                                 std::string_view cause) {
  if (!is_reporting_.exchange(true)) {
    print("FAILED", run, property, cause);
    ::send(monitor_socket_, "", 1, MSG_NOSIGNAL);
    has_reported_ = true;
  }
  while (!has_reported_)
    std::this_thread::yield();
}

void crash_reporter::print(std::string_view verdict, const slot& run, std::string_view property,
                           std::string_view cause) const {
  std::array<char, 20> digits{};
  const std::string_view seed{
    digits.data(),
    std::to_chars(digits.data(), digits.data() + digits.size(), run.seed.load()).ptr};
  // The first line end leaves the line of the progress bar.
  write_to_stderr({"\n", verdict, " ", name_, ": \"", property, "\""});
  if (replay_.find(placeholder_text) != std::string::npos)
    write_to_stderr({" with seed ", seed});
  write_to_stderr({"\n  ", cause});
  if (run.doing == activity::shrinking)
    write_to_stderr(
      {"\n  This happened while shrinking another failure, which --no-shrink shows."});
  write_to_stderr({"\nReplay:\n  "});
  std::string_view rest = replay_;
  for (auto at = rest.find(placeholder_text); at != std::string_view::npos;
       at = rest.find(placeholder_text)) {
    write_to_stderr({rest.substr(0, at), seed});
    rest.remove_prefix(at + placeholder_text.size());
  }
  write_to_stderr({rest, "\n"});
}

} // namespace troupe::lab::detail
