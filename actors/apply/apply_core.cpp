#include "actors/apply/apply_core.hpp"

#include "messages/command.hpp"
#include "messages/ensure.hpp"
#include "messages/proto/record.pb.h"
#include "messages/proto/rpc.pb.h"
#include "messages/proto/v2.pb.h"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <utility>

namespace troupe::apply {

namespace {

/// The quota is checked after this much payload, besides every tick. That bounds what is written
/// between exceeding the quota and proposing the alarm.
constexpr std::size_t quota_check_bytes = 1 << 20;

/// A restart reads the unflushed log into memory: this much, plus what came during the last flush.
constexpr std::uint64_t max_unflushed_bytes = std::uint64_t{256} << 20;

/// An idle store is asked this often whether it has flushed. Only log truncation waits for that.
constexpr std::chrono::seconds flush_poll_interval{1};

constexpr std::chrono::milliseconds v2_expiry_interval{500};

/// A command that is uncommitted for one to two of these may have been lost on its way.
constexpr std::chrono::milliseconds barrier_interval{500};

proposal proposal_of(command_kind kind, const google::protobuf::MessageLite& request) {
  return {0, entry_kind::command, encode_command(kind, request.SerializeAsString())};
}

} // namespace

void apply_output::encode_answers() {
  std::string buffer;
  for (auto& [at, message] : std::exchange(unencoded, {})) {
    std::exchange(message, nullptr)->SerializeToString(&buffer);
    answers[at].message = blob::copy_of(buffer);
  }
}

apply_core::apply_core(apply_identity identity, store_overview store, auto_compaction compaction,
                       std::int64_t quota_bytes)
    : identity_(identity), store_(store.status), members_(std::move(store.members)),
      auth_(std::move(store.auth)), compaction_(std::move(compaction)), guard_(quota_bytes) {
  marks_.note(store.mark);
  if (store.quotas)
    quotas_.on(*store.quotas);
}

void apply_core::await(await_applied calls) {
  for (auto& call : calls.calls)
    pending_.add(std::move(call));
}

void apply_core::refuse(const propose_refused& refused, apply_output& out) {
  const bool may_repeat =
    refused.reason == errc::leader_changed || refused.reason == errc::no_leader;
  // The leader does not count this member as one of the cluster, so its clients should move.
  const auto reason = refused.reason == errc::not_leader ? errc::not_serving : refused.reason;
  for (auto counter : refused.counters) {
    if (auto repeatable = may_repeat ? pending_.take_repeatable(counter) : std::nullopt)
      out.to_repeat.calls.push_back(std::move(*repeatable));
    else if (const auto call = pending_.take(counter))
      fail(*call, reason, out);
  }
}

// Terms never fall along the log, and a leader appends no command after a later barrier of its
// origin. So a bound proposal that is not committed before either kind of entry never will be.
void apply_core::note_committed(const entry& next, lost_writes& lost) {
  const auto own_counter = identity_.proposed(next) ? next.origin.counter : 0;
  if (own_counter != 0)
    pending_.on_committed(own_counter);
  // The first of the two entries of a pair's membership change names no origin.
  if (next.kind == entry_kind::configuration)
    pending_.unbind_changes();
  if (next.kind != entry_kind::term_start)
    return;
  if (std::exchange(committed_term_, next.id.term) != next.id.term)
    grace_ticks_ = 2;
  const auto is_lost = [&](const awaited_call& call) {
    return call.is_bound
           && (call.term < next.id.term
               || (call.kind == entry_kind::command && call.counter < own_counter));
  };
  std::ranges::move(pending_.take_uncommitted(is_lost), std::back_inserter(lost.calls));
}

lost_writes apply_core::enqueue(std::vector<entry> entries) {
  lost_writes lost;
  for (auto& next : entries) {
    if (skipped_) {
      skipped_ = next.id;
      continue;
    }
    note_committed(next, lost);
    const auto bytes = next.payload.size();
    std::shared_ptr<kv_command> parsed;
    if (next.kind == entry_kind::command && parsed_bytes_ + bytes <= max_parsed_bytes)
      if (auto what = decode_command(next.payload))
        parsed = parse_kv_command(std::move(*what));
    parsed_bytes_ += parsed ? bytes : 0;
    queue_.push_back({.what = std::move(next), .parsed = std::move(parsed)});
  }
  return lost;
}

store_batch apply_core::take_batch() {
  ensure(has_batch(), "one batch is in flight at a time");
  const bool polls = std::exchange(poll_due_, false);
  in_flight_ = {.queued = queue_.size(), .sent_at = meter_.now()};
  store_batch batch{.entries = {}, .term = raft_.term, .pin = quotas_.wants_scan()};
  batch.entries.reserve(std::min(queue_.size(), max_batch_entries));
  std::size_t bytes = 0;
  while (!queue_.empty() && batch.entries.size() < max_batch_entries && bytes < max_batch_bytes) {
    auto& next = queue_.front();
    bytes += next.what.payload.size();
    parsed_bytes_ -= next.parsed ? next.what.payload.size() : 0;
    next.awaited = identity_.proposed(next.what) && pending_.contains(next.what.origin.counter);
    batch.entries.push_back(std::move(next));
    queue_.pop_front();
  }
  unflushed_bytes_ += bytes;
  unmeasured_bytes_ += bytes;
  batch.measure_size = unmeasured_bytes_ >= quota_check_bytes || (polls && size_may_have_changed());
  // Only after a tick, which sets `now_`.
  batch.sample_times = polls && compaction_.needs_history() && has_replayed_log();
  in_flight_->samples_times = batch.sample_times;
  return batch;
}

void apply_core::on(store_result result, apply_output& out) {
  ensure(in_flight_.has_value(), "a batch is in flight when its result arrives");
  const auto sent = *std::exchange(in_flight_, std::nullopt);
  const auto before = std::exchange(store_, result.status).progress;
  if (!result.marks.empty())
    busy_ += meter_.since(sent.sent_at);
  queue_.insert(queue_.begin(), std::make_move_iterator(result.remaining.begin()),
                std::make_move_iterator(result.remaining.end()));
  for (const auto& mark : result.marks)
    marks_.note(mark);
  if (result.members)
    members_ = std::move(*result.members);
  if (result.auth)
    auth_ = result.auth->state;
  for (const auto& change : result.quota_changes)
    if (const auto* quota = std::get_if<troupepb::Quota>(&change))
      quotas_.on_quota(*quota);
    else
      quotas_.on_verdict(std::get<1>(change).first, std::get<1>(change).second);
  quotas_.on(result.events, store_.floor);
  if (result.pinned)
    out.quota_scan = quotas_.start_scan(std::move(result.pinned));
  check_prefix_quotas(out);

  out.alarms_changed = store_.progress.alarms != before.alarms;
  out.members_changed = result.members.has_value();
  out.auth = std::move(result.auth);
  out.events = std::move(result.events);
  out.v2_changes = std::move(result.v2_changes);
  out.leases = std::move(result.leases);
  out.leases.others = sent.queued > out.leases.applied_proposals.size();
  out.floor_raised = result.floor_raised;
  out.make_room = result.make_room;
  answer(result.responses, out);
  // No leader appends a command of a member after its removal.
  if (out.members_changed && members_.now.removed.contains(identity_.member))
    for (const auto& each : pending_.take_uncommitted(
           [](const awaited_call& x) { return x.is_bound && x.kind == entry_kind::command; }))
      fail(each.call, errc::not_serving, out);
  meter_->apply.proposals_pending.set(static_cast<std::int64_t>(pending_.size()));

  if (sent.samples_times)
    compaction_.add_history(result.times, now_);
  if (result.disarmed_at_bytes)
    guard_.disarmed(*result.disarmed_at_bytes);
  if (result.size_bytes)
    check_quota(*result.size_bytes, out);
  // Failed commands fill the log but not the memtables, so RocksDB would never flush for them.
  out.flush = unflushed_bytes_ >= max_unflushed_bytes;
  if (out.flush || store_.progress.flushed != before.flushed)
    unflushed_bytes_ = 0;
}

void apply_core::answer(std::vector<entry_response>& responses, apply_output& out) {
  out.answers.reserve(responses.size());
  for (auto& response : responses) {
    if (const auto tail = pending_.tail_of(response.counter);
        !tail.empty() && response.answer.has_message)
      response.answer.message =
        blob{std::string{response.answer.message.view()}.append(tail.view())};
    if (const auto call = pending_.take(response.counter)) {
      response.answer.call = *call;
      if (response.unencoded)
        out.unencoded.emplace_back(out.answers.size(), std::move(response.unencoded));
      (response.after_removal ? out.when_removed : out.answers)
        .push_back(std::move(response.answer));
    }
  }
}

void apply_core::fail(call_id call, errc reason, apply_output& out) {
  meter_->apply.proposals_failed.add();
  out.answers.push_back(refuse_with(call, reason));
}

void apply_core::on(const raft_status& status) {
  // The link to the leader may have broken with proposals on it.
  if (status.leader != raft_.leader && status.leader != member_id{}) {
    overdue_upto_ = pending_.newest();
    barrier_due_ = now_;
  }
  raft_ = status;
  if (!measured_from_ && status.leader != member_id{})
    measured_from_ = status.last;
}

void apply_core::on(const quota::scan_result& measured, apply_output& out) {
  quotas_.on(measured);
  check_prefix_quotas(out);
}

void apply_core::check_prefix_quotas(apply_output& out) {
  if (raft_.role == raft_role::leader)
    if (auto verdicts = quotas_.take_proposal(now_))
      out.to_propose.push_back({0, entry_kind::command, std::move(*verdicts)});
  if (auto report = quotas_.take_report(now_, store_.revision))
    meter_->quotas.set(std::move(report));
}

void apply_core::check_uncommitted(apply_output& out) {
  if (now_ >= barrier_due_) {
    out.to_repeat.wants_barrier = pending_.has_bound_command(overdue_upto_);
    overdue_upto_ = pending_.newest();
    barrier_due_ = now_ + barrier_interval;
  }
  // An unbound proposal of an earlier term is probably lost. It first gets a whole tick for its
  // refusal, or to commit under the new leader.
  if (grace_ticks_ == 0 || --grace_ticks_ != 0)
    return;
  for (const auto& each : pending_.take_uncommitted(
         [this](const awaited_call& x) { return !x.is_bound && x.term < committed_term_; }))
    fail(each.call, errc::timeout_leader_failure, out);
}

// Without writes the database cannot grow, but it may shrink.
bool apply_core::size_may_have_changed() const {
  return measured_from_ && (unmeasured_bytes_ > 0 || store_.progress.alarms.no_space);
}

void apply_core::check_quota(std::uint64_t size_bytes, apply_output& out) {
  if (!has_replayed_log())
    return;
  unmeasured_bytes_ = 0;
  has_room_ =
    guard_.has_room(size_bytes + (64 * quota_check_bytes)) && !store_.progress.alarms.no_space;
  has_space_reserve_ = guard_.has_reserve(size_bytes);
  const auto propose = [&](member_id member, bool full) {
    record::QuotaAlarm quota;
    quota.set_member_id(member.value);
    quota.set_full(full);
    out.to_propose.push_back(proposal_of(command_kind::quota_alarm, quota));
  };
  if (const auto full = guard_.look(size_bytes, store_.space_alarm, now_))
    propose(identity_.member, *full);
  if (raft_.role != raft_role::leader || now_ < next_alarm_cleanup_)
    return;
  // A member that is down raises its alarm again when it returns, if its store is still full.
  for (const auto owner : store_.full_members) {
    const bool is_down = owner != identity_.member && !connected_.by_member.contains(owner);
    if (is_down && (!members_.now.contains(owner) || guard_.has_room(size_bytes))) {
      propose(owner, false);
      next_alarm_cleanup_ = now_ + std::chrono::seconds{1};
    }
  }
}

void apply_core::on_tick(time_point now, apply_output& out) {
  if (skipped_)
    return;
  now_ = now;
  for (auto call : pending_.expire(now))
    fail(call, errc::timeout, out);
  check_uncommitted(out);
  check_prefix_quotas(out);
  meter_->apply.proposals_pending.set(static_cast<std::int64_t>(pending_.size()));
  // An idle, fully flushed store is left asleep.
  const bool may_have_flushed =
    store_.progress.flushed != applied_entry() && now >= next_flush_poll_;
  poll_due_ = may_have_flushed
              || (size_may_have_changed() && (!has_room_ || now >= next_flush_poll_))
              || (compaction_.needs_history() && has_replayed_log());
  if (poll_due_)
    next_flush_poll_ = now + flush_poll_interval;
  if (auto revision = compaction_.on_tick(now, store_.revision, raft_.role == raft_role::leader)) {
    etcdserverpb::CompactionRequest request;
    request.set_revision(*revision);
    out.to_propose.push_back(proposal_of(command_kind::compact, request));
  }
}

// Expiration times are part of the state, so a new leader continues where the previous one stopped.
void apply_core::propose_v2_expiry(std::int64_t unix_nanoseconds, apply_output& out) {
  const bool due = store_.next_v2_expiration != 0 && store_.next_v2_expiration <= unix_nanoseconds;
  if (!due || skipped_ || raft_.role != raft_role::leader || store_.progress.alarms.corrupt
      || (now_ < next_v2_expiry_ && !store_.v2_expiry_backlog))
    return;
  next_v2_expiry_ = now_ + v2_expiry_interval;
  v2::Expiry expiry;
  expiry.set_now(unix_nanoseconds);
  out.to_propose.push_back(proposal_of(command_kind::v2_expiry, expiry));
}

} // namespace troupe::apply
