#pragma once

#include <functional>
#include <thread>

namespace troupe::ctl {

/// Makes the functions below treat SIGHUP like SIGTERM, unless it is ignored, as under nohup. Call
/// it before them.
void interrupt_on_hangup();

/// Keeps SIGINT and SIGTERM for an `interrupt` that is made later. For what has to start threads
/// before it: they inherit the signal mask.
void keep_signals();

/// Lets SIGINT and SIGTERM end the process again, after the last `interrupt` is destroyed.
void release_signals();

/// Takes SIGINT and SIGTERM while it lives: the first of them calls `on_signal`, once, in a thread
/// of its own. To be made before any other thread or after keep_signals().
class interrupt {
public:
  explicit interrupt(std::function<void()> on_signal);
  ~interrupt();

  interrupt(const interrupt&) = delete;
  interrupt& operator=(const interrupt&) = delete;

private:
  int signals_;
  int stop_;
  std::thread waiter_;
};

} // namespace troupe::ctl
