#include "actors/scheduler/scheduler.hpp"

#include "actors/scheduler/notifier_count.hpp"
#include "actors/scheduler/timer_thread.hpp"

#include <caf/actor_system.hpp>
#include <caf/actor_system_config.hpp>
#include <caf/policy/work_sharing.hpp>
#include <caf/scheduler/coordinator.hpp>
#include <mutex>

namespace troupe::inlining {

namespace {

class inlining_policy : public caf::policy::work_sharing {
public:
  struct coordinator_data : work_sharing::coordinator_data {
    using work_sharing::coordinator_data::coordinator_data;

    limits bounds;
    notifier_count notifiers;
  };

  template <class Coordinator>
  void central_enqueue(Coordinator* self, caf::resumable* job) {
    if (auto* local = run_queue::current(); local != nullptr && local->offer(job, *self))
      return;
    auto& shared = self->data();
    queue_type node{job};
    std::unique_lock lock{shared.lock};
    shared.queue.splice(shared.queue.end(), node);
    shared.notifiers.unlock_and(lock, [&] { shared.cv.notify_one(); });
  }

  template <class Worker>
  void internal_enqueue(Worker* self, caf::resumable* job) {
    central_enqueue(self->parent(), job);
  }

  /// Runs the jobs that have opted in, and returns the first other one for the worker to run.
  template <class Worker>
  caf::resumable* dequeue(Worker* self) {
    for (;;) {
      auto* job = work_sharing::dequeue(self);
      if (class_of_job(*job) == actor_class::scheduled)
        return job;
      run_queue woken{*self, thread_kind::general, self->parent()->data().bounds};
      woken.run_first(job, *self->parent());
    }
  }
};

class inlining_scheduler final : public caf::scheduler::coordinator<inlining_policy> {
public:
  using coordinator::coordinator;

protected:
  void start() override {
    coordinator::start();
    // Ends the thread of CAF's own clock.
    coordinator::clock().cancel_dispatch_loop();
    timers_.start(system(), data().bounds);
  }

  void stop() override {
    // First, because the timer thread passes actors to the workers.
    timers_.stop();
    coordinator::stop();
    timers_.cancel_all();
  }

  timer_thread& clock() noexcept override {
    return timers_;
  }

private:
  timer_thread timers_;
};

} // namespace

void use_scheduler(caf::actor_system_config& config, const limits& bounds) {
  config.module_factories.emplace_back(
    [bounds](caf::actor_system& system) -> caf::actor_system::module* {
      auto* result = new inlining_scheduler{system};
      result->data().bounds = bounds;
      return result;
    });
}

const limits* limits_of(caf::actor_system& system) {
  auto* scheduler = dynamic_cast<inlining_scheduler*>(&system.scheduler());
  return scheduler != nullptr ? &scheduler->data().bounds : nullptr;
}

} // namespace troupe::inlining
