#pragma once

#include <cerrno>
#include <csignal>
#include <ctime>

namespace troupe {

/// Discards any SIGPIPE that this thread raises within its scope, without changing how the process
/// handles the signal. If the thread blocks SIGPIPE already, the guard does nothing.
class sigpipe_guard {
public:
  sigpipe_guard() {
    sigemptyset(&pipe_);
    sigaddset(&pipe_, SIGPIPE);
    pthread_sigmask(SIG_BLOCK, &pipe_, &before_);
  }

  ~sigpipe_guard() {
    if (sigismember(&before_, SIGPIPE) == 1)
      return;
    const int error = errno;
    constexpr timespec no_wait{};
    sigtimedwait(&pipe_, nullptr, &no_wait);
    pthread_sigmask(SIG_UNBLOCK, &pipe_, nullptr);
    errno = error;
  }

  sigpipe_guard(const sigpipe_guard&) = delete;
  sigpipe_guard& operator=(const sigpipe_guard&) = delete;

private:
  sigset_t pipe_;
  sigset_t before_;
};

} // namespace troupe
