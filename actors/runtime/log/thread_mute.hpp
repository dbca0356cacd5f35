#pragma once

namespace troupe::log {

/// Discards what the current thread logs while it exists. Must be destroyed on that thread.
class thread_mute {
public:
  thread_mute();
  ~thread_mute();

  thread_mute(const thread_mute&) = delete;
  thread_mute& operator=(const thread_mute&) = delete;
};

} // namespace troupe::log
