// A job scheduler as a singleton. It numbers the jobs, and passes them in turn to the workers that
// have registered under a name. It keeps the counter in memory, and stores it before each job runs.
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
  std::vector<worker> workers;
};

scheduler::behavior_type run_scheduler(scheduler::stateful_pointer<schedule> self,
                                       troupe::ownership owner) {
  auto& state = self->state;
  owner.mesh().subscribe<worker>(self, "workers");
  owner.commit(self, kv::txn{}.then(kv::get{"jobs/last"}), [&state](const kv::txn_result& read) {
    if (const auto& last = std::get<kv::get_result>(read.results[0]).found)
      state.last_number = std::stoull(last->value);
  });
  return {
    [&state](const troupe::actor_listing<worker>& listing) { state.workers = listing.actors; },
    [=, &state](job next) -> caf::result<std::uint64_t> {
      if (state.workers.empty())
        return caf::skip(); // The job stays in the mailbox.
      auto result = self->make_response_promise<std::uint64_t>();
      next.number = ++state.last_number;
      const kv::put store_number{"jobs/last", std::to_string(next.number)};
      owner.commit(self, kv::txn{}.then(store_number), [=, &state](const kv::txn_result&) mutable {
        result.delegate(state.workers[next.number % state.workers.size()], next);
      });
      return result;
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
  std::int64_t jobs = 0; // Each write of the counter numbers one job.
  std::int64_t last_number = 0;
  TROUPE_LAB_FIELDS(audit, jobs, last_number);
};

ticking::behavior_type run_auditor(ticking::stateful_pointer<audit> self, lab::node<ticking> me) {
  const auto record = [=](const kv::get_result& counter) {
    if (counter.found)
      self->state = {counter.found->version, std::stoll(counter.found->value)};
  };
  me.every("audit", 1s, [=, store = lab::connect(me)] {
    self->request(store, caf::infinite, kv::get{"jobs/last"}).then(record, [](caf::error&) {});
  });
  return {[](caf::tick_atom) {}};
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
  e.always("no two jobs have the same number", [](const lab::world& w) {
    return w.values(&audit::jobs) == w.values(&audit::last_number);
  });
  e.sometimes("jobs are numbered",
              [](const lab::world& w) { return w.count(&audit::jobs, 0) == 0; });
  return e.main(argc, argv);
}
