// Linked into the server in a coverage build. Tests end most servers with SIGKILL, which would lose
// their counters, so server_process.py first sends SIGRTMAX.

#include <csignal>
#include <unistd.h>

// NOLINTNEXTLINE(bugprone-reserved-identifier,readability-identifier-naming): gcov's interface
extern "C" void __gcov_dump();

namespace {

[[gnu::constructor]] void dump_on_signal() {
  std::signal(
    SIGRTMAX,
    [](int /*signal*/) { // NOLINT(bugprone-signal-handler): it may hang; tests then kill it
      __gcov_dump();
      kill(getpid(), SIGKILL);
    });
}

} // namespace
