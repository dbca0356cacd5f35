#include "actors/raft/core/following_core.hpp"

#include "actors/raft/core/term_rules.hpp"
#include "messages/outdated.hpp"

#include <algorithm>
#include <utility>

namespace troupe::raft {

namespace {

/// Returns whether an entry of the leader's log rules out one that is committed here.
bool conflicts_with_committed(const replica& state, entry_id theirs) {
  if (theirs.index > state.commit_index())
    return false;
  const auto ours = state.log().term_at(theirs.index);
  return ours ? *ours != theirs.term : theirs.term > state.log().before_first().term;
}

bool is_large(const append& rpc) {
  constexpr std::size_t large_bytes = 32 << 10;
  std::size_t bytes = 0;
  return std::ranges::any_of(
    rpc.entries, [&](const entry& each) { return (bytes += cost_of(each)) >= large_bytes; });
}

} // namespace

following_core::following_core(replica state, raft_role role)
    : role_core(std::move(state)), role_(role), election_timeout_(state_.draw_election_timeout()) {}

output following_core::start() {
  return finish({});
}

output following_core::on(const request_vote& rpc) {
  output step;
  state_.tail().on(rpc);
  // The leader's own request shows that it does not lead any more.
  const bool disturbs =
    (hears_leader() || state_.bound_ticks() > 0) && rpc.candidate != state_.leader();
  if (rpc.pre) {
    step.to_send_durable.push_back(answer_pre_vote(state_, rpc, disturbs));
    return finish(std::move(step));
  }
  if (disturbs && !rpc.transfer) {
    step.to_send_durable.push_back(deny_vote(state_, rpc));
    return finish(std::move(step));
  }
  adopt_if_newer(rpc.term, step);
  if (compare(rpc.term, state_.term()) == term_order::stale || !may_vote_for(state_, rpc)) {
    step.to_send_durable.push_back(deny_vote(state_, rpc));
    return finish(std::move(step));
  }
  state_.vote_for(rpc.candidate);
  waited_ = 0;
  step.to_send_durable.push_back(
    {rpc.candidate, request_vote_reply{state_.term(), state_.id(), true}});
  return finish(std::move(step));
}

output following_core::on(const request_vote_reply& reply) {
  output step;
  if (!reply.pre || !reply.granted)
    adopt_if_newer(reply.term, step);
  return finish(std::move(step));
}

output following_core::on(const append& rpc) {
  output step;
  if (compare(rpc.term, state_.term()) == term_order::stale) {
    step.to_send_durable.push_back(refuse_append(state_, rpc));
    return finish(std::move(step));
  }
  if (!is_well_formed(rpc))
    return finish(std::move(step));
  adopt_if_newer(rpc.term, step);
  const bool has_new_leader = rpc.leader != state_.leader();
  hear_from(rpc.leader);
  if (has_new_leader)
    announce_stop(step);
  promise(rpc, step);

  const auto& log = state_.log();
  if (conflicts_with_committed(state_, rpc.prev)
      || std::ranges::any_of(
        rpc.entries, [&](const entry& each) { return conflicts_with_committed(state_, each.id); }))
    throw diverged_error{};
  if (log.last().index < rpc.confirmed && rpc.confirmed <= state_.tail().last().index) {
    // A leader never lowers a follower's match index, so it takes a new term to resend the entries.
    adopt_if_newer(rpc.term + 1, step);
    step.to_send_durable.push_back(refuse_append(state_, rpc));
    return finish(std::move(step));
  }
  if (log.last().index < rpc.confirmed)
    throw outdated_error{
      "the Raft log lacks entries that this member has acknowledged to the leader"};
  append_reply reply{.term = state_.term(),
                     .follower = state_.id(),
                     .success = false,
                     .match = {},
                     .read_round = rpc.read_round};
  const auto commit_before = state_.commit_index();
  // What lies before the kept tail is applied here, so it equals the leader's (paper 5.4.3).
  if (rpc.prev.index >= log.before_first().index && !log.holds(rpc.prev)) {
    reply.match = meeting_hint(rpc.prev);
  } else {
    take_entries(rpc);
    const auto last = rpc.prev.index + rpc.entries.size();
    // Only what this leader has shown to be equal, however long our log is.
    state_.commit_to(std::min(rpc.commit, last));
    reply.success = true;
    reply.match = state_.is_overrun() ? std::min(last, state_.applied_index()) : last;
  }
  // Other members have committed entries that the leader would know to be here, if it had this
  // member's responses. A large append may have taken long to arrive, so it proves nothing.
  const bool unconfirmed =
    (!reply.success || rpc.confirmed < reply.match) && rpc.confirmed < rpc.commit && !is_large(rpc);
  state_.health().on_append(rpc.leader, rpc.confirmed, unconfirmed);
  // A read round needs only the term on disk, so reads and lease renewals do not wait for slow
  // fsyncs. A durable entry of the term implies that.
  if (const std::pair round{rpc.term, rpc.read_round};
      reply.success && rpc.read_round > 0 && state_.health().status().has_slow_log
      && log.term_at(state_.durable_index()) == rpc.term
      && std::exchange(acknowledged_early_, round) != round) {
    auto early = reply;
    early.match = std::min(reply.match, rpc.confirmed);
    step.to_send_now.push_back({rpc.leader, early});
  }
  // The leader needs no response to an append that only raised the commit index. Two appends in a
  // row never go without one, so heartbeats keep confirming the quorum.
  const bool only_commits = state_.commit_index() > commit_before && rpc.entries.empty()
                            && rpc.confirmed == reply.match && last_reply_ == reply;
  if (only_commits) {
    last_reply_.reset();
  } else {
    last_reply_ = reply;
    step.to_send_durable.push_back({rpc.leader, reply});
  }
  step = finish(std::move(step));
  // A promotion ends this role, and with it the reply that waits for the disk. The next role
  // replies instead; otherwise the leader would send the commit index only with its next heartbeat.
  if (step.next_role && step.next_role->role == raft_role::follower)
    step.next_role->repeat_message = true;
  return step;
}

output following_core::on(const append_reply& reply) {
  output step;
  adopt_if_newer(reply.term, step);
  return finish(std::move(step));
}

output following_core::on(const persisted& done) {
  state_.on_persisted(done);
  return finish({});
}

output following_core::on(const applied& done) {
  state_.on_applied(done);
  state_.release_flushed();
  output step;
  report_progress(step);
  return finish(std::move(step));
}

output following_core::on(const apply_progress_v1& request) {
  output step;
  if (request.is_request && request.from == state_.leader()) {
    state_.health().on_quorum_applied(request.quorum_applied);
    progress_request_ = request;
    report_progress(step);
  }
  return finish(std::move(step));
}

void following_core::report_progress(output& step) {
  if (!progress_request_ || progress_request_->applied == state_.applied_index())
    return;
  step.to_send_now.push_back({progress_request_->from, state_.apply_progress()});
  progress_request_.reset();
}

output following_core::on(const propose& request) {
  output step;
  if (state_.leader() == member_id{})
    step.refused.push_back(refuse(request.proposals, errc::no_leader));
  else if (request.term != term_t{} && request.term != state_.term())
    step.refused.push_back(refuse(request.proposals, errc::leader_changed));
  else
    forward(request, step);
  return finish(std::move(step));
}

output following_core::on(const read_index_request& request) {
  output step;
  if (state_.leader() == member_id{}) {
    step.reads.push_back({request.round, errc::no_leader, {}});
  } else if (reads_.size() >= state_.config().waiting_reads) {
    step.reads.push_back({request.round, errc::too_many_requests, {}});
  } else {
    reads_.push_back({request.round, 0});
    forward(reads_.back(), step);
  }
  return finish(std::move(step));
}

output following_core::on(const forward_read_reply& reply) {
  output step;
  auto asked = std::ranges::find(reads_, reply.round, &forwarded_read::round);
  // Each round has a number of its own: also an answer to an earlier attempt began after the read
  // (checklist 20).
  if (reply.boot == state_.hard().boot && asked != reads_.end()) {
    reads_.erase(asked);
    step.reads.push_back({reply.round, reply.error, reply.index});
  }
  return finish(std::move(step));
}

output following_core::on(const link_found& link) {
  output step;
  if (link.peer == state_.leader())
    for (const auto& read : reads_)
      forward(read, step);
  return finish(std::move(step));
}

output following_core::finish(output&& step) {
  state_.finish(step);
  if (passive_role(state_) == role_)
    return std::move(step);
  fail_reads(step);
  const auto next = passive_role(state_);
  step.end_role({.role = next, .state = std::move(state_), .reason = "the membership changed"});
  return std::move(step);
}

output following_core::end(output step, role_change next) {
  fail_reads(step);
  step.end_role(std::move(next));
  return step;
}

bool following_core::hears_leader() const {
  return state_.leader() != member_id{} && waited_ < state_.config().election_timeout_ticks;
}

void following_core::wait(output& step) {
  ++waited_;
  state_.on_tick();
  // A leader has every committed entry.
  if (hears_leader() && state_.leader() == state_.witness().peer())
    state_.witness().release(state_.durable_commit());
  if (const auto announcement = state_.priority_announcement())
    forward(*announcement, step);
  announce_stop(step);
  const auto timeout = state_.config().election_timeout_ticks;
  // On a busy link, the response of a working leader waits behind its appends.
  const auto patience = hears_leader() ? 4 * timeout : timeout;
  for (auto& read : reads_)
    if (++read.waited < patience && read.waited % (timeout / 3 + 1) == 0)
      forward(read, step);
  std::erase_if(reads_, [&](const auto& read) {
    if (read.waited < patience)
      return false;
    // Not heard of a change: whoever asks may ask again.
    step.reads.push_back({read.round, errc::not_leader, {}});
    return true;
  });
}

output following_core::on(const begin_stop& order) {
  auto step = role_core::on(order);
  announce_stop(step);
  return step;
}

void following_core::announce_stop(output& step) {
  if (state_.is_stopping() && state_.leader() != member_id{})
    step.to_send_now.push_back({state_.leader(), stop_notice_v1{state_.id(), true}});
}

void following_core::lose_leader(output& step) {
  if (state_.is_stopping())
    state_.set_stop(stop_phase::confirmed);
  state_.forget_leader();
  fail_reads(step);
}

void following_core::adopt_if_newer(term_t theirs, output& step) {
  if (compare(theirs, state_.term()) != term_order::newer)
    return;
  state_.adopt(theirs);
  fail_reads(step);
}

void following_core::hear_from(member_id leader) {
  state_.follow(leader);
  state_.witness().on_contact(leader);
  state_.bind();
  waited_ = 0;
  election_timeout_ = state_.draw_election_timeout();
}

/// Once for each round: the leader counts from when that began.
void following_core::promise(const append& rpc, output& step) {
  const auto length = state_.config().promised;
  const std::pair now{rpc.term, rpc.read_round};
  if (length.count() == 0 || std::exchange(promised_, now) == now)
    return;
  step.to_send_now.push_back(
    {rpc.leader, lead_promise{rpc.term, state_.id(), rpc.read_round, length.count()}});
}

void following_core::take_entries(const append& rpc) {
  for (const auto& next : rpc.entries) {
    if (next.id.index <= state_.log().before_first().index || state_.log().holds(next.id))
      continue;
    if (next.id.index <= state_.log().last().index)
      state_.cut_from(next.id.index);
    state_.append(next);
  }
}

log_index following_core::meeting_hint(entry_id prev) const {
  // An entry of a newer term than the leader's at `prev` cannot be in the leader's log before it.
  const auto& log = state_.log();
  auto hint = std::min(prev.index - 1, log.last().index);
  while (hint > state_.commit_index() && log.term_at(hint).value() > prev.term)
    hint = hint - 1;
  return hint;
}

void following_core::forward(const propose& request, output& step) const {
  // Responses wait behind these messages, so each must soon show the leader that this member runs.
  const auto max_bytes = std::min(state_.config().append_bytes, std::size_t{64} << 10);
  forward_propose part{state_.id(), state_.hard().boot, {}};
  const auto send_part = [&] {
    auto full = std::exchange(part, {part.from, part.boot, {}});
    if (request.term == term_t{})
      step.to_send_now.push_back({state_.leader(), std::move(full)});
    else
      step.to_send_now.push_back(
        {state_.leader(), forward_propose_v2{request.term, std::move(full)}});
  };
  std::size_t bytes = 0;
  for (const auto& proposal : request.proposals) {
    bytes += proposal.payload.size();
    if (!part.proposals.empty() && bytes > max_bytes) {
      send_part();
      bytes = proposal.payload.size();
    }
    part.proposals.push_back(proposal);
  }
  send_part();
}

// Only ever to the leader of the current term: `leader_core::is_quorum_with` relies on that.
void following_core::forward(const forwarded_read& read, output& step) const {
  step.to_send_now.push_back(
    {state_.leader(), forward_read{state_.id(), state_.hard().boot, read.round}});
}

void following_core::fail_reads(output& step) {
  for (const auto& read : std::exchange(reads_, {}))
    step.reads.push_back({read.round, errc::leader_changed, {}});
}

} // namespace troupe::raft
