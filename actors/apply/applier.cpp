#include "actors/apply/applier.hpp"

#include "actors/apply/membership_log.hpp"
#include "actors/runtime/failure/failure.hpp"
#include "actors/runtime/log/log.hpp"
#include "actors/scheduler/has_mail.hpp"
#include "actors/scheduler/indexed_behavior.hpp"
#include "actors/scheduler/opt_in.hpp"
#include "storage/auth/auth_state.hpp"

#include <algorithm>
#include <caf/send.hpp>
#include <utility>

namespace troupe::apply {

namespace {

/// Does nothing unless the core has a batch.
void send_next_batch(applier_host& host) {
  if (host.core.has_batch())
    host.self->send(host.store, execute_batch{host.core.take_batch(), host.self});
}

} // namespace

applier_host::applier_host(apply_core core, store_actor store, store_keeper_actor keeper,
                           std::shared_ptr<const clock> time)
    : core(std::move(core)), store(std::move(store)), keeper(std::move(keeper)),
      time(std::move(time)) {}

void applier_host::schedule_batch() {
  if (!core.has_batch() || batch_scheduled)
    return;
  batch_scheduled = inlining::has_mail(*self);
  if (batch_scheduled)
    self->send(self, send_batch{});
  else
    send_next_batch(*this);
}

void applier_host::tell_marks() {
  std::erase_if(marks_wanted, [this](entry_id at) {
    if (at.index > core.marks().newest().at.index)
      return false;
    if (const auto mark = core.marks().at(at))
      caf::anon_send(comparer, *mark);
    return true;
  });
}

// The order matters. The applied index releases linearizable reads, and a response lets its client
// send the next request, so the watch hub and the lease manager must have the batch before either.
// Readers take the newest snapshot, so they can see a batch before any of this.
void applier_host::carry_out(apply_output&& out) {
  if (out.alarms_changed)
    log_alarms();
  // The service trusts its auth state from the moment it sees this member's own attributes.
  if (out.auth)
    publish_auth(*out.auth);
  if (out.members_changed)
    publish_members();
  update_features(out);
  publish(std::move(out.events));
  if (out.v2_changes && v2_listener)
    caf::anon_send(v2_listener, v2_update{std::move(out.v2_changes)});
  tell_leases(std::move(out.leases));
  report();
  out.encode_answers();
  edges.send(std::move(out.answers));
  repeat(std::move(out.to_repeat));
  if (out.flush)
    caf::anon_send(keeper, flush_wanted{});
  if (out.floor_raised || out.make_room)
    caf::anon_send(keeper, floor_raised{std::move(out.when_removed), out.make_room});
  if (out.quota_scan)
    caf::anon_send(keeper, measure_quotas{std::move(out.quota_scan), applier_actor{self}});
  if (!out.to_propose.empty() && member)
    caf::anon_send(member, propose{std::move(out.to_propose)});
}

void applier_host::repeat(lost_writes&& lost) const {
  if (!lost.calls.empty() || lost.wants_barrier)
    caf::anon_send(repeater, std::move(lost));
}

void applier_host::start(applier_actor::pointer actor) {
  self = actor;
  members = core.members().now;
  features.on(members);
  features.on_applied(core.applied_entry(), core.feature_level());
  features_published = {.level = core.feature_level()};
  core.meter()->apply.feature_level.set(core.feature_level());
  if (core.auth_state())
    publish_auth({core.auth_state(), {}});
}

void applier_host::publish_members() {
  const auto& news = core.members();
  const auto promoted = log_membership_change(members, news.now);
  if (core.raft().role == raft_role::leader)
    core.meter()->raft.promote_successes.add(promoted);
  members = news.now;
  features.on(members);
  for (const auto& listener : member_listeners)
    caf::anon_send(listener, news);
}

void applier_host::update_features(apply_output& out) {
  if (core.is_quarantined())
    return;
  features.on_applied(core.applied_entry(), core.feature_level());
  if (features.status() != features_published)
    publish_features();
  if (auto raise = features.proposal(core.raft(), time->now()))
    out.to_propose.push_back({0, entry_kind::command, std::move(*raise)});
}

void applier_host::publish_features() {
  const auto now = features.status();
  const auto before = std::exchange(features_published, now);
  if (now.level > before.level)
    log::info("updated cluster feature level", {{"from", before.level}, {"to", now.level}});
  else if (now.waiting_for != before.waiting_for && now.waiting_for != member_id{})
    log::info("the cluster feature level waits for a member that is older or not connected",
              {{"feature-level", now.level}, {"remote-peer-id", hex(now.waiting_for)}});
  core.meter()->apply.feature_level.set(now.level);
  for (const auto& listener : feature_listeners)
    caf::anon_send(listener, now);
}

void applier_host::publish_auth(const auth_update& update) {
  core.meter()->apply.auth_revision.set(static_cast<std::int64_t>(update.state->revision));
  for (const auto& listener : auth_listeners)
    caf::anon_send(listener, update);
}

void applier_host::publish(std::vector<mvcc::event>&& events) {
  auto now = core.watched(ready);
  now.caught_up &= !awaits_recovery || !core.members().published.empty();
  if (!hub || (std::exchange(hub_knows, true) && now == published))
    return;
  watch::publish news{.first = published.revision + 1,
                      .last = now.revision,
                      .floor = now.floor,
                      .term = now.term,
                      .caught_up = now.caught_up};
  published = now;
  if (!events.empty())
    news.events = std::make_shared<std::vector<mvcc::event>>(std::move(events));
  caf::anon_send(hub, std::move(news));
}

void applier_host::tell_leases(std::span<const entry> committed) {
  if (!leases || core.is_quarantined())
    return;
  auto news = scanner.scan(committed, core);
  // The manager must also learn when a change was applied without effect.
  if (!news.changes.empty())
    leases_await = std::max(leases_await, news.changes.back().index);
  const auto known = std::max(leases_committed, leases_told);
  const bool awaited = news.upto.index > known.index && known.index < leases_await;
  if (!awaited && news.upto.term <= known.term)
    return;
  leases_committed = news.upto;
  caf::anon_send(leases, std::move(news));
}

void applier_host::tell_leases(lease_changes&& news) {
  bool new_term = news.upto.term > leases_told.term;
  bool awaited = news.upto.index > leases_told.index && leases_told.index < leases_await;
  bool nothing = news.changes.empty() && news.applied_proposals.empty() && !new_term && !awaited;
  if (!leases || nothing)
    return;
  leases_told = news.upto;
  caf::anon_send(leases, std::move(news));
}

void applier_host::tell_leases(const await_index& wanted) {
  leases_await = std::max(leases_await, wanted.index);
  tell_leases(lease_changes{.upto = core.applied_entry()});
  tell_leases(std::span<const entry>{});
}

void applier_host::tell_leases(const propose_refused& refused) const {
  bool concerned = std::ranges::any_of(
    refused.counters, [](std::uint64_t counter) { return counter >= first_lease_counter; });
  if (leases && concerned)
    caf::anon_send(leases, refused);
}

// It does not care how far the log has come, which most of these messages are about.
void applier_host::tell_leases(const raft_status& status) {
  if (!leases || !status.differs_in_leadership(leases_told_status))
    return;
  leases_told_status = status;
  caf::anon_send(leases, status);
}

void applier_host::log_alarms() {
  const auto before = reported.alarms;
  const auto now = core.progress().alarms;
  auto tell = [](const char* alarm, bool was, bool is) {
    if (is && !was)
      log::warn("alarm raised", {{"alarm", alarm}});
    else if (was && !is)
      log::info("alarm disarmed", {{"alarm", alarm}});
  };
  tell("NOSPACE", before.no_space, now.no_space);
  tell("CORRUPT", before.corrupt, now.corrupt);
  tell("UNKNOWN", before.other, now.other);
}

void applier_host::report() {
  const auto now = core.progress();
  if (now.upto == reported.upto && now.flushed == reported.flushed
      && now.answered_counter == reported.answered_counter
      && now.has_space_reserve == reported.has_space_reserve)
    return;
  reported = now;
  for (const auto& listener : listeners)
    self->send(listener, now);
}

applier_actor::behavior_type applier_behavior(applier_actor::stateful_pointer<applier_state> self,
                                              const std::shared_ptr<applier_host>& host) {
  self->set_exception_handler(failure_of);
  inlining::set_class(self, inlining::actor_class::client);
  self->state.host = host;
  host->start(self);
  applier_actor::behavior_type handlers{
    // By mutable reference: the entries move, the message is ours alone.
    [=](committed& batch) {
      auto& host = *self->state.host;
      host.tell_leases(batch.entries);
      host.repeat(host.core.enqueue(std::move(batch.entries)));
      host.schedule_batch();
      if (host.core.is_quarantined())
        host.report();
    },
    [=](store_result& result) {
      auto& host = *self->state.host;
      apply_output out;
      host.core.on(std::move(result), out);
      send_next_batch(host);
      host.carry_out(std::move(out));
      host.tell_marks();
    },
    [=](const quota::scan_result& measured) {
      auto& host = *self->state.host;
      apply_output out;
      host.core.on(measured, out);
      host.carry_out(std::move(out));
      host.schedule_batch();
    },
    [=](store_flushed) {
      self->state.host->core.poll();
      self->state.host->schedule_batch();
    },
    [=](const propose_refused& refused) {
      apply_output out;
      self->state.host->core.refuse(refused, out);
      self->state.host->carry_out(std::move(out));
      self->state.host->tell_leases(refused);
    },
    [=](await_applied& calls) { self->state.host->core.await(std::move(calls)); },
    [=](const await_index& wanted) { self->state.host->tell_leases(wanted); },
    [=](const raft_status& status) {
      self->state.host->core.on(status);
      self->state.host->tell_leases(status);
      self->state.host->publish({});
      if (self->state.host->comparer)
        caf::anon_send(self->state.host->comparer, status);
    },
    [=](const tick&) {
      auto& host = *self->state.host;
      const auto progress = host.core.progress();
      if (const auto sent = std::exchange(host.seldom_progress, progress);
          sent.upto != progress.upto || sent.flushed != progress.flushed
          || sent.alarms != progress.alarms)
        for (const auto& listener : host.seldom_listeners)
          caf::anon_send(listener, progress);
      apply_output out;
      host.core.on_tick(host.time->now(), out);
      host.core.propose_v2_expiry(host.time->unix_nanoseconds(), out);
      host.carry_out(std::move(out));
      host.schedule_batch();
    },
    [=](const follow_applied& follow) {
      auto& host = *self->state.host;
      (follow.seldom ? host.seldom_listeners : host.listeners).push_back(follow.listener);
      caf::anon_send(follow.listener, host.core.progress());
    },
    [=](const follow_members& follow) {
      auto& host = *self->state.host;
      host.member_listeners.push_back(follow.listener);
      caf::anon_send(follow.listener, host.core.members());
    },
    [=](const follow_features& follow) {
      auto& host = *self->state.host;
      host.feature_listeners.push_back(follow.listener);
      caf::anon_send(follow.listener, host.features.status());
    },
    [=](const follow_auth& follow) {
      auto& host = *self->state.host;
      host.auth_listeners.push_back(follow.listener);
      caf::anon_send(follow.listener, auth_update{host.core.auth_state(), {}});
    },
    [=](const follow_v2& follow) { self->state.host->v2_listener = follow.listener; },
    [=](peer_features& announced) {
      self->state.host->core.on(announced);
      self->state.host->features.on(std::move(announced));
      self->state.host->carry_out({});
    },
    [=](const propose_to& introduction) {
      self->state.host->member = introduction.member;
      self->state.host->repeater = introduction.service;
    },
    [=](const watched_by& introduction) {
      auto& host = *self->state.host;
      host.hub = introduction.hub;
      host.ready = introduction.ready;
      host.awaits_recovery = introduction.awaits_recovery;
      // The hub begins with the revision there is; the rest it learns now.
      host.published = {.revision = host.core.watched(host.ready).revision};
      host.hub_knows = false;
      host.publish({});
    },
    [=](const leases_managed_by& introduction) {
      auto& host = *self->state.host;
      host.leases = introduction.manager;
      host.tell_leases(lease_changes{.upto = host.core.applied_entry()});
    },
    [=](const compared_by& introduction) { self->state.host->comparer = introduction.comparer; },
    [=](const mark_wanted& wanted) {
      auto& host = *self->state.host;
      if (!host.comparer || host.core.is_quarantined())
        return;
      if (wanted.at.index == log_index{})
        caf::anon_send(host.comparer, host.core.marks().newest());
      else if (host.marks_wanted.size() < applier_host::max_marks_wanted)
        host.marks_wanted.push_back(wanted.at);
      host.tell_marks();
    },
    [=](const service::edge_joined& edge) { self->state.host->edges.add(edge); },
    [=](send_batch) {
      auto& host = *self->state.host;
      host.batch_scheduled = false;
      send_next_batch(host);
    },
  };
  return inlining::indexed(self, std::move(handlers));
}

} // namespace troupe::apply
