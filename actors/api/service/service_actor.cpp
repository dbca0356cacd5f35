#include "actors/api/service/service_actor.hpp"

#include "actors/runtime/failure/failure.hpp"
#include "actors/runtime/log/log.hpp"
#include "actors/scheduler/indexed_behavior.hpp"
#include "actors/scheduler/opt_in.hpp"

#include <algorithm>
#include <caf/send.hpp>
#include <utility>

namespace troupe::service {

service_host::service_host(service_core core, service_peers peers,
                           std::shared_ptr<const clock> time)
    : core(std::move(core)), peers(std::move(peers)), time(std::move(time)) {}

namespace {

/// One message can release all waiting reads, so with more than these the service does not run
/// inline.
constexpr std::size_t max_inline_waiting_reads = 64;

/// Logs the requests that one step of the core has failed or retried.
void log_failures(const service_output& out, const service_limits& limits) {
  if (out.retried_round)
    log::warn("waiting for ReadIndex response took too long, retrying",
              {{"sent-request-id", *out.retried_round}, {"retry-timeout", limits.round_retry}});
  if (out.reads_without_index != 0)
    log::warn("timed out waiting for read index response (local node might have slow network)",
              {{"timeout", limits.request_timeout}, {"requests", out.reads_without_index}});
  if (out.writes_without_leader != 0)
    log::warn("writes timed out waiting for a leader",
              {{"timeout", limits.request_timeout}, {"requests", out.writes_without_leader}});
  const auto count = [&](errc error) {
    return std::ranges::count(out.answers, error, &rpc_answer::error);
  };
  if (const auto n = count(errc::timeout_waiting_for_apply))
    log::warn("timed out waiting for the applied index to reach the read index",
              {{"timeout", limits.request_timeout}, {"requests", n}});
  if (const auto n = count(errc::no_leader))
    log::warn("rejected client requests: no leader", {{"requests", n}});
  if (const auto n = count(errc::too_many_requests))
    log::warn("rejected client requests: too many requests are waiting", {{"requests", n}});
}

} // namespace

// By `self`, whose worker goes on with who gets it: no other thread is woken for that.
void service_host::carry_out(service_output&& out, service_actor::pointer self) {
  if (!out.to_await.empty())
    self->send(peers.applier, await_applied{std::move(out.to_await)});
  if (!out.to_propose.empty())
    self->send(peers.member, propose{std::move(out.to_propose), out.bound_term});
  for (const auto& request : out.to_transfer)
    self->send(peers.member, request);
  if (out.to_confirm)
    self->send(peers.member, *out.to_confirm);
  // Waking a reader costs more than one read. Batches go to the pool, which can use other cores.
  if (out.points.size() == 1 && peers.read_from_memory) {
    if (auto answer = peers.read_from_memory(out.points.front(), core.raft(), time->now())) {
      out.answers.push_back(std::move(*answer));
      out.points.clear();
    }
  }
  if (!out.points.empty()) {
    auto& reader = peers.point_readers[next_reader++ % peers.point_readers.size()];
    self->send(reader, read_batch{std::move(out.points), core.raft(), core.applied_index()});
  }
  // Before `lists`: these concern streams that the reader already has, and a postponed stream is
  // cancelled and requested again with the same call ID.
  for (const auto& event : out.stream_events)
    self->send(peers.list_reader, event);
  if (!out.lists.empty())
    self->send(peers.list_reader,
               read_batch{std::move(out.lists), core.raft(), core.applied_index()});
  if (!out.to_defragment.empty())
    self->send(peers.keeper, defragment{std::move(out.to_defragment)});
  auto delegate = [self](const auto& to, std::vector<call_event>&& events) {
    if (!events.empty())
      self->send(to, call_batch{std::move(events)});
  };
  delegate(peers.watches, std::move(out.watches));
  delegate(peers.leases, std::move(out.leases));
  delegate(peers.recipes, std::move(out.recipes));
  for (auto& call : out.diagnostics)
    caf::anon_send(diagnostics, std::move(call));
  for (auto& job : out.password_jobs)
    start(std::move(job), self);
  log_failures(out, core.limits());
  if (out.repeated_writes != 0)
    meter->apply.proposals_repeated.add(out.repeated_writes);
  edges.send(std::move(out.answers));
  meter->reads.waiting.set(static_cast<std::int64_t>(core.waiting_reads()));
  inlining::set_class(self, core.waiting_reads() <= max_inline_waiting_reads
                              ? inlining::actor_class::client
                              : inlining::actor_class::scheduled);
}

void service_host::start(auth::password_job&& job, service_actor::pointer self) {
  const auto worker = peers.password_workers.back();
  peers.password_workers.pop_back();
  self->request(worker, caf::infinite, std::move(job))
    .then(
      [this, self, worker](const auth::password_job& done) {
        peers.password_workers.push_back(worker);
        service_output out;
        core.on(done, time->now(), out);
        carry_out(std::move(out), self);
      },
      // A worker has failed, and the supervisor stops the node.
      [](const caf::error&) {});
}

void service_host::note_failed_reads(const service_output& out, errc reason,
                                     metrics::counter& in) const {
  if (std::ranges::any_of(out.answers, [=](const auto& x) { return x.error == reason; }))
    in.add();
}

namespace {

/// Must follow the core's step, which resolves the users.
void count_requests(const call_batch& batch, metrics::load_tracker& load) {
  for (const auto& event : batch.events)
    if (event.kind == call_event::what::request || event.kind == call_event::what::message)
      load.add({event.metadata.get(), event.method, event.body.view()},
               {.calls = 1, .bytes = event.body.size()});
}

/// So that one can read later who led when.
void log_leader(const raft_status& before, const raft_status& now) {
  if (now.leader != member_id{} && (now.leader != before.leader || now.term != before.term))
    log::info("elected leader", {{"leader-id", hex(now.leader)}, {"term", now.term.value}});
  else if (now.leader == member_id{} && before.leader != member_id{})
    log::warn("lost leader", {{"leader-id", hex(before.leader)}, {"term", now.term.value}});
  if (now.is_cut_off && !before.is_cut_off)
    log::warn("cannot reach a leader; sending the calls that need one to other members");
}

} // namespace

service_actor::behavior_type service_behavior(service_actor::stateful_pointer<service_state> self,
                                              const std::shared_ptr<service_host>& host) {
  self->set_exception_handler(troupe::failure_of);
  inlining::set_class(self, inlining::actor_class::client);
  self->state.host = host;
  host->core.set_unix_seconds(host->time->unix_seconds());
  // Runs one step of the core and carries its output out.
  auto step = [self](const auto& decide) {
    service_output out;
    decide(self->state.host->core, out);
    self->state.host->carry_out(std::move(out), self);
  };
  service_actor::behavior_type handlers{
    [=](const call_batch& batch) {
      step([&](service_core& core, service_output& out) {
        core.set_unix_nanoseconds(self->state.host->time->unix_nanoseconds());
        core.on(batch, self->state.host->time->now(), out);
        count_requests(batch, *self->state.host->meter->load);
      });
    },
    [=](const read_index_reply& reply) {
      step([&](service_core& core, service_output& out) {
        core.on(reply, self->state.host->time->now(), out);
        if (reply.error == errc::leader_changed)
          self->state.host->meter->reads.failed_rounds.add();
      });
    },
    [=](const applied& done) {
      step([&](service_core& core, service_output& out) { core.on(done, out); });
    },
    [=](const lost_writes& lost) {
      step([&](service_core& core, service_output& out) {
        core.on(lost, self->state.host->time->now(), out);
      });
    },
    [=](const raft_status& status) {
      self->state.host->meter->raft.note(status, self->state.host->time->now());
      log_leader(self->state.host->core.raft(), status);
      // The applier learns of the log's progress from `committed`.
      const bool news = status.differs_in_leadership(self->state.host->core.raft());
      if (news)
        caf::anon_send(self->state.host->peers.watches, status);
      step([&](service_core& core, service_output& out) {
        core.on(status, self->state.host->time->now(), out);
      });
      if (news)
        caf::anon_send(self->state.host->peers.applier, status);
    },
    [=](const transfer_reply& reply) {
      step([&](service_core& core, service_output& out) { core.on(reply, out); });
    },
    [=](const feature_status& status) {
      step([&](service_core& core, service_output& out) { core.on(status, out); });
    },
    [=](const auth_update& update) {
      auto& host = *self->state.host;
      if (update.state != host.core.auth_state())
        self->send(host.peers.watches, auth_update{update.state, {}});
      // After a pause of the process, old logins can arrive before the next tick.
      host.core.set_unix_seconds(host.time->unix_seconds());
      host.core.on(update, host.time->now());
    },
    [=](const member_health& health) {
      step([&](service_core& core, service_output& out) { core.on(health, out); });
      const auto& host = *self->state.host;
      self->send(host.peers.watches, health);
      self->send(host.peers.leases, health);
      for (const auto& listener : host.health_listeners)
        caf::anon_send(listener, health);
    },
    [=](const follow_health& request) {
      self->state.host->health_listeners.push_back(request.listener);
      caf::anon_send(request.listener, self->state.host->core.health());
    },
    [=](const identify_token& request) {
      return self->state.host->core.identify(request.token, self->state.host->time->now());
    },
    [=](const members_applied& news) {
      auto& host = *self->state.host;
      host.core.on(news);
      host.meter->raft.learner.set(host.core.is_learner() ? 1 : 0);
    },
    [=](const diagnose_by& given) { self->state.host->diagnostics = given.sink; },
    [=](const rpc_answers& done) { self->state.host->edges.send(std::vector(done.answers)); },
    [=](const tick&) {
      step([&](service_core& core, service_output& out) {
        core.set_unix_seconds(self->state.host->time->unix_seconds());
        core.set_unix_nanoseconds(self->state.host->time->unix_nanoseconds());
        core.on_tick(self->state.host->time->now(), out);
        const auto& host = *self->state.host;
        host.note_failed_reads(out, errc::timeout, host.meter->reads.slow_rounds);
        host.meter->apply.proposals_failed.add(out.writes_without_leader);
        host.meter->load->advance(host.time->now());
      });
    },
    [=](const edge_joined& edge) { self->state.host->edges.add(edge); },
    [=](get_readiness) { return self->state.host->core.is_ready(); },
  };
  return inlining::indexed(self, std::move(handlers));
}

} // namespace troupe::service
