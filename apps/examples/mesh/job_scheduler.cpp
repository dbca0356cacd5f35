// A job scheduler as a singleton. It numbers the jobs, and passes them in turn to the workers that
// have registered under a name. Its counter is durable, so a job runs after its number is saved.
//
//   job_scheduler --member 1|2|3    one of three real processes
//   job_scheduler [--no-guard]      the lab; without the guard, two jobs get the same number

#include "member_process.hpp"

#include <troupe/lab.hpp>

using namespace std::chrono_literals;
namespace kv = troupe::kv;
namespace lab = troupe::lab;

struct job {
  std::string task;
  std::uint64_t number = 0;
  TROUPE_LAB_FIELDS(job, task, number);
};

using worker = caf::typed_actor<caf::replies_to<job>::with<std::uint64_t>>;
using scheduler = worker::extend<caf::reacts_to<troupe::actor_listing<worker>>>;
using ticking = caf::typed_actor<caf::reacts_to<caf::tick_atom>>;

struct schedule {
  std::uint64_t last_number = 0;
};

scheduler::behavior_type run_scheduler(scheduler::stateful_pointer<std::vector<worker>> self,
                                       troupe::durable<schedule> me) {
  auto& workers = self->state;
  me.mesh().subscribe<worker>(self, "workers");
  return {[&workers](const troupe::actor_listing<worker>& listing) { workers = listing.actors; },
          [=, &workers](job next) -> caf::result<std::uint64_t> {
            if (workers.empty())
              return caf::skip(); // The job stays in the mailbox.
            next.number = ++me->last_number;
            return self->delegate(workers[next.number % workers.size()], next);
          }};
}

worker::behavior_type run_worker(const environment& here) {
  return {[=](const job& next) {
    here.print("runs job " + std::to_string(next.number));
    return next.number;
  }};
}

// Offers to run the scheduler, registers a worker, and submits jobs.
ticking::behavior_type run_site(ticking::pointer self, const environment& here) {
  here.mesh.publish("workers", self->spawn(run_worker, here));
  const auto jobs = here.mesh.host_singleton("scheduler", run_scheduler);
  self->send(self, caf::tick_atom_v);
  return {[=](caf::tick_atom) {
    self->request(jobs, caf::infinite, job{"report"})
      .then([](std::uint64_t) {},
            [=](const caf::error& failure) { here.print(kv::to_error(failure).what()); });
    self->delayed_send(self, 250ms, caf::tick_atom_v);
  }};
}

struct audit {
  std::uint64_t last_number = 0;
  int repeats = 0;
  TROUPE_LAB_FIELDS(audit, last_number, repeats);
};

using auditor = caf::typed_actor<caf::reacts_to<kv::changes>>;

// Each write of the counter numbers further jobs.
auditor::behavior_type run_auditor(auditor::stateful_pointer<audit> self, lab::node<auditor> me) {
  self->request(lab::connect(me, 1min), caf::infinite, kv::watch{kv::prefix("mesh/state/"), 1})
    .then([](kv::subscription_id) {});
  return {[&seen = self->state](const kv::changes& update) {
    for (const auto& write : update.events) {
      const auto number = troupe::decode_state<schedule>(write.current.value).last_number;
      seen.repeats += number <= std::exchange(seen.last_number, number) ? 1 : 0;
    }
  }};
}

ticking::behavior_type run_node(ticking::stateful_pointer<troupe::mesh_membership> self,
                                lab::node<ticking> me) {
  const auto guards = me.enabled("no-guard") ? lab::fencing::off : lab::fencing::on;
  self->state = lab::join_mesh(me, {.ttl = 1s}, guards);
  return run_site(self, {self->state, {}, [](const auto&) {}});
}

int main(int argc, char** argv) {
  if (argc > 1 && argv[1] == std::string{"--member"})
    return run_member(argc, argv, run_site);
  lab::experiment e{"job scheduler", {.recovery_period = 2s}};
  e.add_nodes("site", 3, run_node);
  e.add_nodes("auditor", 1, run_auditor, {.reliable = true});
  e.add_troupe();
  e.add_switch("no-guard", "Writes are not fenced.");
  e.always("no two jobs have the same number",
           [](const lab::world& w) { return w.count(&audit::repeats, 0) == 1; });
  e.sometimes("jobs are numbered",
              [](const lab::world& w) { return w.count(&audit::last_number, 0) == 0; });
  return e.main(argc, argv);
}
