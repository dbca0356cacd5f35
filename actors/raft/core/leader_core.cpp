#include "actors/raft/core/leader_core.hpp"

#include "actors/raft/core/invariants.hpp"
#include "actors/raft/core/term_rules.hpp"
#include "messages/ensure.hpp"

#include <algorithm>
#include <utility>

namespace troupe::raft {

leader_core::leader_core(replica state)
    : role_core(std::move(state)), self_(state_.id()),
      limits_{state_.config().appends_in_flight, state_.config().bytes_in_flight,
              state_.config().time_unit() / 2, state_.config().distant_bytes_in_flight},
      pacer_(self_, state_.config().time_unit() / 2, state_.applied_index()) {
  ensure(state_.hard().voted_for == state_.id(), "a leader voted for itself");
  state_.follow(state_.id());
  disk_answered_ = state_.durable_batch();
  meet_followers(state_.log().last().index + 1);
  const auto& log = state_.log();
  for (auto i = state_.applied_index() + 1; i <= log.last().index; i = i + 1)
    pacer_.on_append(write_cost_of(log.at(i).payload, log.at(i).kind));
  pacer_.on_progress(state_.apply_progress());
}

output leader_core::start() {
  output step;
  schedule_stamp();
  append_to_log(entry_kind::term_start, {state_.id(), state_.hard().boot, 0}, {});
  speak_to_all(step);
  return finish(std::move(step));
}

// --- votes and terms

output leader_core::on(const request_vote& rpc) {
  output step;
  if (rpc.pre) {
    step.to_send_durable.push_back(answer_pre_vote(state_, rpc, true));
    return finish(std::move(step));
  }
  // Who campaigns unasked did not hear us; the others do, or we find out that they do not.
  if (compare(rpc.term, state_.term()) == term_order::newer && rpc.transfer)
    return follow();
  step.to_send_durable.push_back(deny_vote(state_, rpc));
  return finish(std::move(step));
}

output leader_core::on(const request_vote_reply& reply) {
  const bool yes_to_question = reply.pre && reply.granted;
  if (!yes_to_question && compare(reply.term, state_.term()) == term_order::newer)
    return follow();
  return finish({});
}

output leader_core::on(const append& rpc) {
  output step;
  switch (compare(rpc.term, state_.term())) {
  case term_order::newer:
    return follow();
  case term_order::current:
    ensure(false, "one leader per term");
    break;
  case term_order::stale:
    step.to_send_durable.push_back(refuse_append(state_, rpc));
    break;
  }
  return finish(std::move(step));
}

output leader_core::finish(output&& step) {
  if (is_dismissed())
    return make_way(std::move(step), "this member is no longer a voter");
  transfer_.start_if_stopping(view(), step);
  resume_delayed(step);
  request_progress(step);
  state_.finish(step);
  check_after_step(*this);
  return std::move(step);
}

output leader_core::follow() {
  return end(role_core::finish({}), true, true,
             transfer_.is_active() ? "transferred leadership"
                                   : "received a message with a higher term");
}

output leader_core::end(output step, bool repeat, bool superseded, std::string_view reason) {
  for (const auto& read : reads_.drop())
    answer(read, errc::leader_changed, {}, step);
  refuse_delayed(delayed_.take_if([](const auto&) { return true; }), errc::leader_changed, step);
  for (const auto& waiting : changes_)
    turn_down(waiting.origin, {waiting.origin.counter}, errc::leader_changed, step);
  transfer_.end(superseded ? errc::none : errc::leader_changed, step);
  step.end_role(step_down(std::move(state_), repeat, reason));
  return step;
}

// --- time

output leader_core::on(const tick&) {
  output step;
  ++now_;
  state_.on_tick();
  measure_followers();
  update_witness(step);
  if (!state_.is_only_voter()) {
    if (!hears_quorum() && !quorum_waits_for_logs() && !awaits_witness())
      return end(role_core::finish(std::move(step)), false, false,
                 "stepped down since quorum is not active");
    if (disk_hangs() && !quorum_waits_for_logs())
      return make_way(std::move(step),
                      "stepped down since an fsync of the Raft log took two election timeouts");
  }
  transfer_.expire(view(), step);
  transfer_.start_if_stateless(view());
  update_pace();
  expire_delayed(step);
  compare_stores();
  transfer_.start_if_degraded(view(), step);
  if (may_change())
    transfer_.start_if_outranked(view(), step);
  if (const auto announcement = state_.priority_announcement())
    take(announcement->proposals, self_, state_.hard().boot, step);
  drop_who_left();
  begin_waiting_change(step);
  promote_who_caught_up(step);
  // By its own count: read rounds speak to all so often that no heartbeat may ever be due.
  const bool may_be_lost = now_ % state_.config().heartbeat_ticks == 0;
  if (may_be_lost)
    for (auto& [id, follower] : followers_)
      follower.on_heartbeat();
  if (++since_heartbeat_ >= state_.config().heartbeat_ticks)
    speak_to_all(step);
  if (may_be_lost) {
    transfer_.retry(view(), step);
    // Who has caught up needs them no more, also if nothing else happens.
    state_.release_flushed(kept_behind());
  }
  return finish(std::move(step));
}

bool leader_core::was_heard(const progress& follower) const {
  return now_ - follower.heard_at < state_.config().election_timeout_ticks;
}

void leader_core::measure_followers() {
  for (auto& [id, follower] : followers_) {
    follower.log_lag.sample(state_.durable_index(), follower.match_index);
    follower.store_lag.sample(state_.applied_index(), pacer_.applied_by(id));
    const bool is_steady = keeps_up(follower) && pacer_.has_state(id)
                           && follower.store_lag.lag() / 2 < state_.config().time_unit_ticks()
                           && !pacer_.is_slow(id) && !state_.health().is_degraded(id);
    follower.steady_for = is_steady ? follower.steady_for + 1 : 0;
  }
}

bool leader_core::is_responsive(const progress& follower) const {
  return follower.has_answered && was_heard(follower) && !follower.is_disconnected
         && follower.store_lag.stalled_for() < state_.config().time_unit_ticks();
}

bool leader_core::keeps_up(const progress& follower) const {
  return is_responsive(follower) && follower.log_lag.lag() < state_.config().election_timeout_ticks;
}

bool leader_core::hears_quorum() const {
  return is_quorum(state_.voters(), [&](member_id id) {
    if (id == state_.id())
      return true;
    const auto found = followers_.find(id);
    return found != followers_.end() && was_heard(found->second);
  });
}

bool leader_core::quorum_waits_for_logs() const {
  const auto waits = [&](member_id id) { return state_.health().waits_for_log(id); };
  const auto follows = [&](member_id id) {
    const auto found = followers_.find(id);
    return id == self_ || waits(id) || (found != followers_.end() && was_heard(found->second));
  };
  return std::ranges::any_of(state_.voters().incoming, waits) && is_quorum(state_.voters(), follows)
         && !is_quorum(state_.voters(), [&](member_id id) { return id != self_ && !waits(id); });
}

bool leader_core::disk_hangs() {
  if (disk_answered_ == state_.durable_batch() && state_.durable_batch() < state_.batch())
    return ++disk_silent_ >= 2 * state_.config().election_timeout_ticks;
  disk_answered_ = state_.durable_batch();
  disk_silent_ = 0;
  return false;
}

// --- the witness

output leader_core::on(const witness_response& response) {
  output step;
  auto& witness = state_.witness();
  witness.on(response, state_.log().last().index);
  if (witness.needs_epoch() && may_change() && keeps_up(followers_.at(witness.peer()))) {
    auto next = state_.membership().what;
    next.witness_epoch = {state_.term(), state_.log().last().index + 1};
    amend_configuration(next, step);
    witness.on_epoch_started();
  }
  update_witness(step);
  return finish(std::move(step));
}

void leader_core::update_witness(output& step) {
  auto& witness = state_.witness();
  if (witness.peer() == member_id{})
    return;
  const auto epoch = state_.membership().what.witness_epoch;
  const auto commit = state_.durable_commit();
  if (epoch.index <= (epoch == lone_epoch_ ? state_.durable_index() : commit))
    witness.create_record(commit);
  const auto& peer = followers_.at(witness.peer());
  const bool peer_leaves = now_ < peer.stopping_until && !state_.is_stopping();
  // If nothing was written since the peer stopped, either member may start first.
  if ((keeps_up(peer) && !peer_leaves) || (state_.is_stopping() && has_idle_lock())) {
    // Commits wait for the peer from now on, so it reaches the commit index under load too.
    witness.suspend();
    if (!has_committed_in_term() || peer.match_index < state_.commit_index())
      return;
    witness.release(commit);
    if (now_ >= stamp_at_ && !state_.is_stopping())
      witness.stamp(commit, stamp_mark_);
    return;
  }
  const std::uint64_t unit = state_.config().time_unit_ticks();
  const bool has_failed = (!was_heard(peer) && !state_.health().waits_for_log(witness.peer()))
                          || peer.log_lag.stalled_for() >= 2 * unit
                          || peer.store_lag.stalled_for() >= 4 * unit;
  if (!has_failed && !peer_leaves && !witness.is_holder())
    return;
  state_.try_to_act_alone();
  advance_commit(step);
  serve_reads(step);
}

// The delay keeps the write out of the way of a planned stop, which needs the lock at once.
void leader_core::schedule_stamp() {
  stamp_mark_ = state_.log().last().index + 1;
  stamp_at_ = now_ + state_.config().election_timeout_ticks;
}

bool leader_core::has_idle_lock() const {
  return state_.witness().state() == witness_state::held
         && followers_.at(state_.witness().peer()).match_index >= state_.log().last().index;
}

bool leader_core::awaits_witness() const {
  const auto& witness = state_.witness();
  return witness.is_writing()
         && (now_ - followers_.at(witness.peer()).heard_at) / 2
              < state_.config().election_timeout_ticks;
}

// --- the log

output leader_core::on(const append_reply& reply) {
  const auto order = compare(reply.term, state_.term());
  if (order == term_order::newer)
    return follow();
  output step;
  const auto found = followers_.find(reply.follower);
  const bool plausible =
    reply.match <= state_.log().last().index && reply.read_round <= reads_.round();
  if (order == term_order::stale || found == followers_.end() || !plausible)
    return finish(std::move(step));
  auto& follower = found->second;
  follower.heard_at = now_;
  follower.has_answered = true;
  state_.witness().on_contact(reply.follower);
  follower.read_round = std::max(follower.read_round, reply.read_round);
  if (reply.success)
    follower.on_accepted(reply.match, state_.log().before_first().index, step_time());
  else
    follower.on_rejected(reply.match);
  advance_commit(step);
  replicate_to(reply.follower, follower, step);
  tell_commit_to(reply.follower, follower, step);
  serve_reads(step);
  transfer_.advance(view(), step);
  return finish(std::move(step));
}

output leader_core::on(const lead_promise& promise) {
  output step;
  const auto found = followers_.find(promise.follower);
  if (promise.term == state_.term() && found != followers_.end()) {
    auto& until = found->second.bound_until;
    until = std::max(until, lease_.end_of(promise));
    serve_reads(step);
  }
  return finish(std::move(step));
}

output leader_core::on(const persisted& done) {
  output step;
  state_.on_persisted(done);
  advance_commit(step);
  serve_reads(step);
  return finish(std::move(step));
}

output leader_core::on(const applied& done) {
  output step;
  const auto response_time = done.response_time - state_.store().response_time;
  state_.on_applied(done, kept_behind());
  pacer_.on_progress(state_.apply_progress(), response_time);
  update_pace();
  state_.release_flushed(kept_behind());
  leave_joint_if_ready(step);
  record_bootstrap_id(step);
  begin_waiting_change(step);
  return finish(std::move(step));
}

void leader_core::advance_commit(output& step) {
  const auto before = state_.commit_index();
  const auto reached = reached_by_quorum(state_.voters(), [&](member_id id) {
    if (id == state_.id())
      return state_.durable_index();
    const auto found = followers_.find(id);
    return found == followers_.end() ? log_index{} : found->second.match_index;
  });
  if (reached <= before || state_.log().term_at(reached) != state_.term())
    return;
  state_.commit_to(reached);
  for (auto& [id, follower] : followers_)
    tell_commit_to(id, follower, step);
  leave_joint_if_ready(step);
}

bool leader_core::has_committed_in_term() const {
  return state_.log().term_at(state_.commit_index()) == state_.term();
}

// --- reads

output leader_core::on(const read_index_request& request) {
  output step;
  await({state_.id(), state_.hard().boot, request.round}, step);
  return finish(std::move(step));
}

output leader_core::on(const forward_read& request) {
  output step;
  const waiting_read read{request.from, request.boot, request.round};
  if (has_committed_in_term() && is_quorum_with(request.from))
    answer(read, errc::none, state_.commit_index(), step);
  else
    await(read, step);
  return finish(std::move(step));
}

// A round proves that no majority had moved to a later term when the read began. A forwarded read
// proves that for its sender: a member forwards only to the leader of its current term, after the
// read began, and this member's term has not fallen since it led that term.
bool leader_core::is_quorum_with(member_id sender) const {
  return is_quorum(state_.voters(), [&](member_id id) { return id == self_ || id == sender; });
}

void leader_core::await(waiting_read read, output& step) {
  if (reads_.size() >= state_.config().waiting_reads)
    return answer(read, errc::too_many_requests, {}, step);
  reads_.add(read);
  serve_reads(step);
}

void leader_core::serve_reads(output& step) {
  finish_read_round(step);
  if (reads_.size() == 0 || !has_committed_in_term())
    return;
  if (is_unrivalled()) {
    for (const auto& read : reads_.drop())
      answer(read, errc::none, state_.commit_index(), step);
    return;
  }
  if (!reads_.may_begin(step_time()))
    return;
  reads_.begin(state_.commit_index(), step_time());
  speak_to_all(step);
  finish_read_round(step);
}

void leader_core::finish_read_round(output& step) {
  if (!reads_.under_way())
    return;
  const auto confirmed = reached_by_quorum(state_.voters(), [&](member_id id) -> std::uint64_t {
    if (id == state_.id())
      return reads_.round();
    const auto found = followers_.find(id);
    return found == followers_.end() ? 0 : found->second.read_round;
  });
  reads_.finish(confirmed, step_time(), [&](const waiting_read& read, log_index index) {
    answer(read, errc::none, index, step);
  });
}

bool leader_core::is_unrivalled() const {
  if (!uses_lease() || transfer_.has_yielded())
    return false;
  return *time_ < reached_by_quorum(
           state_.voters(),
           [&](member_id id) {
             if (id == state_.id())
               return time_point::max();
             const auto found = followers_.find(id);
             return found == followers_.end() ? time_point::min() : found->second.bound_until;
           });
}

void leader_core::answer(const waiting_read& read, errc error, log_index index,
                         output& step) const {
  if (read.from == self_)
    step.reads.push_back({read.round, error, index});
  else
    step.to_send_now.push_back(
      {read.from, forward_read_reply{read.boot, read.round, error, index}});
}

// --- replication

void leader_core::replicate_to(member_id id, progress& follower, output& step) {
  const auto last = last_to_send(follower);
  while (follower.next_index <= last && follower.may_send_entries()) {
    if (lacks_entries_for(follower))
      return read_for(id, follower, step);
    step.to_send_now.push_back({id, append_for(follower)});
    if (follower.state == progress::mode::probe)
      return;
  }
}

void leader_core::tell_commit_to(member_id id, progress& follower, output& step) {
  if (std::min(state_.commit_index(), follower.match_index) > follower.commit_sent
      && known_before_next(follower))
    step.to_send_now.push_back({id, append_for(follower)});
}

void leader_core::speak_to_all(output& step) {
  since_heartbeat_ = 0;
  if (uses_lease()) {
    reads_.count_on();
    lease_.on_sent(reads_.round(), *time_);
  }
  for (auto& [id, follower] : followers_) {
    if (lacks_entries_for(follower))
      read_for(id, follower, step);
    step.to_send_now.push_back({id, append_for(follower)});
  }
}

std::optional<entry_id> leader_core::known_before_next(const progress& follower) const {
  const auto before = follower.next_index - 1;
  if (const auto term = state_.log().term_at(before))
    return entry_id{*term, before};
  if (follower.last_sent.index == before)
    return follower.last_sent;
  return std::nullopt;
}

// If the leader of a pair fails in a joint configuration, only its peer can succeed it. A new voter
// with a longer log would deny the peer its vote.
log_index leader_core::last_to_send(const progress& follower) const {
  const auto& members = state_.membership().what;
  if (members.is_joint() && members.has_witness() && !state_.witness().is_alone())
    if (const auto peer = followers_.find(state_.witness().peer());
        peer != followers_.end() && &peer->second != &follower)
      return peer->second.match_index;
  return state_.log().last().index;
}

append leader_core::append_for(progress& follower) {
  const auto& log = state_.log();
  // Without entries an append still keeps the follower from campaigning, and shows whether what was
  // sent has come; or, in the end of what is not in memory, that a snapshot has.
  if (follower.state == progress::mode::snapshot)
    return append_of(follower, log.before_first(), {});
  const auto before = known_before_next(follower).value_or(entry_id{});
  std::vector<entry> entries;
  if (const auto last = last_to_send(follower);
      follower.next_index <= last && !lacks_entries_for(follower) && follower.may_send_entries())
    entries = log.slice(follower.next_index, last, append_bytes_for(follower));
  return append_of(follower, before, std::move(entries));
}

std::size_t leader_core::append_bytes_for(const progress& follower) const {
  return std::min(state_.config().append_bytes, follower.append_bytes());
}

append leader_core::append_of(progress& follower, entry_id prev, std::vector<entry> entries) {
  append rpc{.term = state_.term(),
             .leader = state_.id(),
             .prev = prev,
             .entries = std::move(entries),
             .commit = {},
             .read_round = reads_.round(),
             .confirmed = follower.match_index};
  if (!rpc.entries.empty()) {
    std::size_t bytes = 0;
    for (const auto& each : rpc.entries)
      bytes += cost_of(each);
    follower.on_sent(prev, rpc.entries.back().id, bytes, step_time());
  }
  rpc.commit = std::min(state_.commit_index(), rpc.prev.index + rpc.entries.size());
  follower.commit_sent = std::max(follower.commit_sent, rpc.commit);
  return rpc;
}

} // namespace troupe::raft
