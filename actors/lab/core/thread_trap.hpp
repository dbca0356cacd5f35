#pragma once

#include <atomic>
#include <caf/actor_system.hpp>
#include <caf/thread_hook.hpp>
#include <unistd.h>

namespace troupe::lab::detail {

/// Stops the thread of a detached or blocking actor for good, before it runs any of the user's
/// code. That code would race with the simulation, and an actor that never ends would block the
/// destruction of the actor system. The thread and its actor stay until the process exits.
class thread_trap final : public caf::thread_hook {
public:
  /// `has_caught` must outlive the actor system.
  explicit thread_trap(std::atomic<bool>& has_caught) : has_caught_{has_caught} {}

  void init(caf::actor_system& system) override {
    system_ = &system;
  }

  void thread_started() override {
    has_caught_ = true;
    // From here on, the system and this object may be destroyed.
    system_->dec_detached_threads();
    while (true)
      ::pause();
  }

  void thread_terminates() override {}

private:
  std::atomic<bool>& has_caught_;
  caf::actor_system* system_ = nullptr;
};

} // namespace troupe::lab::detail
