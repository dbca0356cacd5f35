#include "actors/lab/network/node_scheduler.hpp"

#include <caf/actor_system_config.hpp>
#include <caf/policy/work_sharing.hpp>
#include <caf/scheduled_actor.hpp>
#include <caf/scheduler/coordinator.hpp>
#include <utility>

namespace troupe::lab::detail {

namespace {

class hooked_policy : public caf::policy::work_sharing {
public:
  void before_resume(caf::scheduler::worker<hooked_policy>* worker, caf::resumable* job);
  void after_resume(caf::scheduler::worker<hooked_policy>* worker, caf::resumable* job);

private:
  /// The job that is running is an actor, and not hidden.
  bool is_hooked_ = false;
};

class node_scheduler final : public caf::scheduler::coordinator<hooked_policy> {
public:
  node_scheduler(caf::actor_system& system, scheduler_hooks hooks)
      : coordinator{system}, hooks_{std::move(hooks)} {}

  const scheduler_hooks& hooks() const {
    return hooks_;
  }

private:
  void stop() override {
    coordinator::stop();
    hooks_.after_stop();
  }

  scheduler_hooks hooks_;
};

void hooked_policy::before_resume(caf::scheduler::worker<hooked_policy>* worker,
                                  caf::resumable* job) {
  auto* actor = dynamic_cast<caf::scheduled_actor*>(job);
  if (actor == nullptr || !actor->getf(caf::abstract_actor::is_registered_flag))
    return;
  is_hooked_ = true;
  static_cast<node_scheduler*>(worker->parent())->hooks().before_step(*actor);
}

void hooked_policy::after_resume(caf::scheduler::worker<hooked_policy>* worker, caf::resumable*) {
  if (std::exchange(is_hooked_, false))
    static_cast<node_scheduler*>(worker->parent())->hooks().after_step();
}

} // namespace

void use_node_scheduler(caf::actor_system_config& config, scheduler_hooks hooks) {
  config.set("scheduler.max-threads", std::size_t{1});
  config.set("scheduler.max-throughput", std::size_t{1});
  config.module_factories.emplace_back(
    [hooks = std::move(hooks)](caf::actor_system& system) -> caf::actor_system::module* {
      return new node_scheduler{system, hooks};
    });
}

} // namespace troupe::lab::detail
