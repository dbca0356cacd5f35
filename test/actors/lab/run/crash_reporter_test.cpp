#include "test/actors/lab/run/ticker.hpp"

#include <array>
#include <csignal>
#include <gmock/gmock.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

namespace troupe::lab::run_test {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;

using lab_crash_reporter = with_files;

/// Calls `action` in a handler, with a few seeds.
experiment rarely(void (*action)()) {
  experiment result{"rare", {.faults = {}}};
  result.add_nodes(
    "n", 1,
    [action](ticker::stateful_pointer<ticker_state>, node<ticker> me) -> ticker::behavior_type {
      if (me.random(1, 20) == 1)
        me.set_timer("fatal", 1s, action);
      return {[](int) {}};
    });
  return result;
}

std::uint64_t first_fatal_seed() {
  return rarely([] { throw std::runtime_error{"fatal"}; }).run().failure.value().seed;
}

struct ended_child {
  /// As a shell shows it.
  int status = 0;
  std::string errors;
};

/// Unlike a death test, this also waits for the output of the monitor process.
ended_child run_in_child(const experiment& e, const run_options& options) {
  std::array<int, 2> ends{};
  EXPECT_EQ(::pipe(ends.data()), 0);
  std::fflush(stdout);
  const auto child = ::fork();
  if (child == 0) {
    const rlimit no_core{};
    ::setrlimit(RLIMIT_CORE, &no_core);
    std::signal(SIGSEGV, SIG_DFL); // A sanitizer would change the status.
    ::dup2(ends[1], STDERR_FILENO);
    e.run(options);
    ::_exit(0);
  }
  ::close(ends[1]);
  ended_child result;
  for (char byte = 0; ::read(ends[0], &byte, 1) == 1;)
    result.errors += byte;
  ::close(ends[0]);
  int status = 0;
  ::waitpid(child, &status, 0);
  result.status = WIFSIGNALED(status) ? 128 + WTERMSIG(status) : WEXITSTATUS(status);
  return result;
}

void overflow_the_stack() {
  void (*volatile again)() = overflow_the_stack;
  again();
  again();
}

TEST_F(lab_crash_reporter, names_the_seed_however_a_run_ends_the_process) {
  const auto last = first_fatal_seed();
  ASSERT_GT(last, 1U);
  const auto seed = std::to_string(last);
  const std::vector<std::tuple<void (*)(), std::string, int>> cases{
    {[] { std::abort(); }, "a failed assert", 128 + SIGABRT},
    {overflow_the_stack, "stack overflow", 128 + SIGSEGV},
    {[] { std::exit(0); }, "called exit", 1},
    {[] { ::_exit(3); }, "called _exit", 3},
    {[] { std::raise(SIGKILL); }, "was killed", 128 + SIGKILL}};
  for (const auto& [action, cause, status] : cases)
    for (const unsigned jobs : {1U, 3U}) {
      const auto child = run_in_child(rarely(action), {.last_seed = last, .jobs = jobs});
      EXPECT_EQ(child.status, status) << cause;
      EXPECT_THAT(child.errors, AllOf(HasSubstr(cause), HasSubstr("with seed " + seed + "\n"),
                                      HasSubstr("Replay:\n  run({.first_seed = " + seed
                                                + ", .last_seed = " + seed + "})\n")));
    }
}

TEST_F(lab_crash_reporter, names_the_seed_of_a_hang) {
  const auto seed = first_fatal_seed();
  const auto child =
    run_in_child(rarely([] { ::pause(); }), {.first_seed = seed, .jobs = 1, .step_timeout = 100ms});
  EXPECT_EQ(child.status, 1);
  EXPECT_THAT(child.errors,
              HasSubstr("\"the run hangs\" with seed " + std::to_string(seed) + "\n"));
}

TEST_F(lab_crash_reporter, the_replay_leaves_a_trace_up_to_the_crash) {
  const auto seed = first_fatal_seed();
  run_in_child(rarely([] { std::abort(); }),
               {.first_seed = seed, .last_seed = seed, .trace = path("trace")});
  EXPECT_THAT(contents_of(path("trace")), ::testing::EndsWith("timer: fatal\n"));
}

TEST_F(lab_crash_reporter, a_finished_search_restores_the_signal_handlers) {
  const auto previous = std::signal(SIGFPE, SIG_IGN);
  EXPECT_TRUE(rarely([] {}).run({.last_seed = 3}).passed());
  EXPECT_EQ(std::signal(SIGFPE, previous), SIG_IGN);
}

} // namespace
} // namespace troupe::lab::run_test
