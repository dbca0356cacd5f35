#include "actors/watch/side_worker.hpp"

#include "actors/failure/failure.hpp"

#include <caf/actor_system.hpp>
#include <caf/scheduler/abstract_coordinator.hpp>
#include <caf/send.hpp>
#include <sys/resource.h>
#include <utility>

namespace troupe::watch {

void side_job::to_scheduler::operator()(caf::resumable* job) const {
  system->scheduler().enqueue(job);
}

side_worker_actor::behavior_type
side_worker_behavior(side_worker_actor::stateful_pointer<side_worker_state> self, int niceness) {
  self->set_exception_handler(failure_of);
  // 0: in Linux, this thread alone. If it fails everything still works.
  setpriority(PRIO_PROCESS, 0, getpriority(PRIO_PROCESS, 0) + niceness);
  return {[=](const side_job& next) {
    auto job = std::move(*next.job);
    const auto max_throughput = self->system().scheduler().max_throughput();
    // One that wants to go on is left to its owner, and so to the scheduler.
    if (job->resume(self->context(), max_throughput) != caf::resumable::resume_later)
      caf::intrusive_ptr_release(job.release());
  }};
}

side_unit::side_unit(side_worker_actor worker)
    : caf::execution_unit(&worker->home_system()), worker_(std::move(worker)) {}

void side_unit::exec_later(caf::resumable* job) {
  side_job::owner owned{job, {&system()}};
  caf::anon_send(worker_, side_job{std::make_shared<side_job::owner>(std::move(owned))});
}

} // namespace troupe::watch
