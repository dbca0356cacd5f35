#pragma once

#include "actors/scheduler/multiplexer.hpp"
#include "actors/scheduler/scheduler.hpp"
#include "actors/scheduler/thread_owner.hpp"
#include "test/actors/scheduler/instrumented_actor.hpp"

#include <atomic>
#include <caf/all.hpp>
#include <caf/io/broker.hpp>
#include <caf/io/middleman.hpp>
#include <chrono>
#include <functional>
#include <optional>
#include <thread>
#include <utility>
#include <vector>

namespace troupe::inlining::testing {

/// The only message: a function for the receiver to call.
struct task {
  std::function<void(caf::scheduled_actor*)> run;
};

} // namespace troupe::inlining::testing

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::inlining::testing::task)

namespace troupe::inlining::testing {

using plain_actor = instrumented<caf::event_based_actor>;
using owner_actor = thread_owner<plain_actor>;
using broker_actor = instrumented<caf::io::broker>;

/// A time budget that a test cannot exceed, however slow the machine is.
constexpr limits untimed{.time = std::chrono::hours{1}};

/// Sends `run` to `to`, from the actor `from` or, if that is null, anonymously.
inline void post(caf::scheduled_actor* from, const caf::actor& to,
                 std::function<void(caf::scheduled_actor*)> run) {
  to->enqueue(caf::make_mailbox_element(caf::strong_actor_ptr{from ? from->ctrl() : nullptr},
                                        caf::make_message_id(), {}, task{std::move(run)}),
              from ? from->context() : nullptr);
}

/// Returns when the actor has handled all its messages and no thread holds it.
inline void await_idle(const caf::actor& actor) {
  auto& mailbox = caf::actor_cast<caf::scheduled_actor*>(actor)->mailbox();
  while (!mailbox.blocked())
    std::this_thread::yield();
}

/// An actor system with a multiplexer, whose actors run tasks. Ends them when it is destroyed.
class task_system {
public:
  /// Without `bounds`, inline execution is off.
  explicit task_system(std::optional<limits> bounds = untimed,
                       thread_kind kind = thread_kind::general, std::size_t workers = 1)
      : system_(configure(bounds, kind, workers)) {
    // If CAF's own actor is still starting at shutdown, it gets its exit message without a wake-up,
    // which ThreadSanitizer reports as a race.
    await_idle(caf::actor_cast<caf::actor>(system_.middleman().actor_handle()));
  }

  task_system(const task_system&) = delete;
  task_system& operator=(const task_system&) = delete;

  ~task_system() {
    stop_actors();
  }

  caf::actor actor(actor_class with_class) {
    return keep(system_.spawn(run_tasks<plain_actor>, with_class));
  }

  caf::actor owner() {
    return keep(system_.spawn<caf::detached>(run_tasks<owner_actor>, actor_class::scheduled));
  }

  caf::actor broker() {
    return keep(system_.middleman().spawn_broker(run_tasks<broker_actor>, actor_class::scheduled));
  }

  void stop_actors() {
    // Not `await_all_actors_done`, whose counter ThreadSanitizer cannot see.
    for (const auto& actor : std::exchange(actors_, {}))
      post(nullptr, actor, [](auto* self) { self->quit(); });
    while (alive_ > 0)
      std::this_thread::yield();
  }

private:
  template <class Self>
  static caf::behavior run_tasks(Self* self, actor_class with_class) {
    set_class(self, with_class);
    self->set_exception_handler(
      [](std::exception_ptr&) -> caf::error { return caf::sec::runtime_error; });
    return {[self](const task& next) -> caf::delegated<void> {
      next.run(self);
      return {};
    }};
  }

  caf::actor_system_config& configure(std::optional<limits> bounds, thread_kind kind,
                                      std::size_t workers) {
    config_.set("scheduler.policy", caf::atom("sharing"));
    config_.set("scheduler.max-threads", workers);
    config_.set("middleman.workers", std::size_t{0});
    if (bounds)
      use_multiplexer(config_, kind, *bounds);
    else
      config_.load<caf::io::middleman>();
    return config_;
  }

  caf::actor keep(caf::actor spawned) {
    await_idle(spawned);
    ++alive_;
    spawned->attach_functor([this](const caf::error&) { --alive_; });
    actors_.push_back(spawned);
    return spawned;
  }

  std::atomic<int> alive_ = 0;
  caf::actor_system_config config_;
  caf::actor_system system_;
  std::vector<caf::actor> actors_;
};

} // namespace troupe::inlining::testing
