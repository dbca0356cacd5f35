#pragma once

#include "actors/scheduler/notifier_count.hpp"
#include "actors/scheduler/run_queue.hpp"

#include <caf/detail/thread_safe_actor_clock.hpp>
#include <condition_variable>
#include <cstdint>
#include <memory>
#include <mutex>
#include <thread>

namespace troupe::inlining {

/// An actor clock whose thread runs the actors that its timers wake. Setting a timer wakes that
/// thread only if no other timer expires earlier. A periodic timer thus costs one thread wake-up,
/// and three with CAF's clock. Thread-safe.
///
/// CAF's scheduler dictates the base class, whose queue and loop are not used.
class timer_thread final : public caf::detail::thread_safe_actor_clock {
public:
  void start(caf::actor_system& system, const limits& bounds);

  /// Joins the thread. No timer expires afterwards.
  void stop();

  /// The number of timers that are set.
  std::size_t pending() const;

  /// How often a new timer has woken the thread.
  std::uint64_t interruptions() const;

  void set_ordinary_timeout(time_point due, caf::abstract_actor* self, caf::atom_value type,
                            std::uint64_t id) override;
  void set_multi_timeout(time_point due, caf::abstract_actor* self, caf::atom_value type,
                         std::uint64_t id) override;
  void set_request_timeout(time_point due, caf::abstract_actor* self, caf::message_id id) override;
  void schedule_message(time_point due, caf::strong_actor_ptr receiver,
                        caf::mailbox_element_ptr content) override;
  void schedule_message(time_point due, caf::group target, caf::strong_actor_ptr sender,
                        caf::message content) override;
  void cancel_ordinary_timeout(caf::abstract_actor* self, caf::atom_value type) override;
  void cancel_request_timeout(caf::abstract_actor* self, caf::message_id id) override;
  void cancel_timeouts(caf::abstract_actor* self) override;
  void cancel_all() override;

private:
  template <class Event, class... Arguments>
  void add(time_point due, Arguments&&... arguments);

  void run(caf::actor_system& system, const limits& bounds);

  /// Sleeps until a timer has expired. Returns false after `stop`.
  bool await_expiry();

  /// Removes the first timer if it is due at `time`; otherwise returns null.
  std::unique_ptr<delayed_event> take_expired(time_point time);

  /// Guards the base class's schedule and the fields below. Messages are delivered and destroyed
  /// without it: either may end an actor, which then cancels its timeouts.
  mutable std::mutex mutex_;
  std::condition_variable changed_;
  /// The minimum while the thread is awake.
  time_point sleeps_until_ = time_point::min();
  std::uint64_t interruptions_ = 0;
  bool stopped_ = false;
  std::thread thread_;
  notifier_count notifiers_;
};

} // namespace troupe::inlining
