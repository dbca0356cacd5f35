#include "actors/raft/core/replica.hpp"

#include "actors/raft/core/config_change.hpp"
#include "actors/raft/core/invariants.hpp"
#include "actors/raft/core/output.hpp"
#include "messages/ensure.hpp"

#include <algorithm>
#include <limits>
#include <utility>

namespace troupe::raft {

namespace {

/// Long enough that writes which come now and then cost no second sync each.
constexpr unsigned settling_timeouts = 3;

} // namespace

replica::replica(core_config config, recovered_state found, std::uint64_t seed)
    : config_(std::move(config)), tail_(std::move(found.tail)), hard_(found.hard),
      log_(found.before_first, std::move(found.entries)), chance_(seed) {
  ensure(config_.id != member_id{}, "a member has an id");
  ensure(config_.heartbeat_ticks >= 1, "the heartbeat interval is at least one tick");
  ensure(config_.heartbeat_ticks < config_.election_timeout_ticks,
         "heartbeat interval < election timeout");
  ensure(log_.holds(found.applied), "the applied entry is in the Raft log");
  ensure(log_.last().term <= hard_.term, "entry term <= current term");
  durable_ = log_.last().index;
  applied_ = found.applied.index;
  delivered_ = applied_;
  commit_ = std::max(applied_, std::min(hard_.commit, durable_));
  if (!hard_.settled)
    maybe_applied_ = log_.last();
  recover_memberships(std::move(found.membership));
  if (config_.has_witness)
    witness_ = {config_.id, config_.election_timeout_ticks, found.witness};
  witness_.configure(membership().what);
  // After --force-new-cluster, the former peer must not find a lock that it could take.
  if (is_only_voter())
    witness_.abandon(log_.last());
  // Whoever is alone for sure has nobody to have promised anything to.
  if (!is_only_voter() || membership().at > commit_)
    bind();
}

void replica::recover_memberships(configuration of_state) {
  const bool known = !of_state.members.empty();
  memberships_.push_back({{}, std::move(of_state), {}});
  memberships_.back().voters = electorate_of(memberships_.back().what);
  membership_changes_ = known ? 1 : 0;
  const auto first = known ? applied_ + 1 : log_.before_first().index + 1;
  for (auto i = first; i <= log_.last().index; i = i + 1)
    learn(log_.at(i));
}

bool replica::is_only_voter() const {
  const auto& now = voters();
  return now.incoming.size() == 1 && now.incoming.front() == config_.id && now.outgoing.empty();
}

bool replica::may_campaign() const {
  return std::ranges::any_of(memberships_, [this](const auto& known) {
    return known.voters.contains(config_.id) && !is_joining_pair(known.what, config_.id);
  });
}

void replica::on(const begin_stop& order, stop_phase next) {
  stop_ = next;
  if (order.is_removed)
    witness_.abandon(membership().what.witness_epoch);
}

void replica::follow(member_id leader) {
  ensure(leader_ == member_id{} || leader_ == leader, "one leader per term");
  leader_ = leader;
}

void replica::adopt(term_t newer) {
  ensure(newer > hard_.term, "a term only rises");
  hard_.term = newer;
  hard_.voted_for = {};
  hard_changed_ = true;
  leader_ = {};
}

void replica::vote_for(member_id candidate) {
  if (hard_.voted_for == candidate)
    return;
  ensure(hard_.voted_for == member_id{}, "one vote per term");
  hard_.voted_for = candidate;
  hard_changed_ = true;
  ++unfinished_terms_;
}

void replica::try_to_act_alone() {
  if (!config_.lacks_state && (witness_.is_holder() || (health_.can_write() && !is_stopping())))
    witness_.acquire();
}

bool replica::campaigns_alone(unsigned waited) {
  // A leader waits for one timeout, so it keeps the lead if only the link between the two fails.
  const auto timeout = config_.election_timeout_ticks;
  if (witness_.is_holder()
      || (waited >= timeout / 4 && witness_.ticks_without_contact() >= timeout * 3 / 2))
    try_to_act_alone();
  return witness_.is_alone();
}

std::optional<propose> replica::priority_announcement() {
  const auto own = membership().what.members.find(config_.id);
  if (own == membership().what.members.end()
      || own->second.announced_priority == config_.leader_priority || leader_ == member_id{}
      || unannounced_ticks_++ % config_.election_timeout_ticks != 0)
    return std::nullopt;
  const configuration_step step{.kind = configuration_step::what::announce_priority,
                                .id = config_.id,
                                .priority = config_.leader_priority};
  return propose{{{0, entry_kind::configuration, encode(configuration_change{{step}})}}};
}

void replica::on_tick() {
  witness_.on_tick();
  backoff_.on_tick(leader_ == config_.id ? member_id{} : leader_);
  if (bound_ticks_ > 0)
    --bound_ticks_;
  // Where the hint is the log's end there was nothing behind it. A log that waits for an fsync
  // is not idle: the entry in it would then need two more.
  if (hard_.settled || hard_.commit == log_.last().index || durable_batch_ < batch_
      || ++quiet_ticks_ < settling_timeouts * config_.election_timeout_ticks
      || !knows_what_was_applied())
    return;
  hard_.commit = commit_;
  hard_.settled = true;
  hard_changed_ = true;
}

// As service::catch_up.
bool replica::knows_what_was_applied() const {
  return commit_ >= maybe_applied_.index || log_.term_at(commit_) > maybe_applied_.term;
}

void replica::unsettle() {
  if (std::exchange(hard_.settled, false))
    settling_batch_ = batch_ + 1;
  quiet_ticks_ = 0;
}

void replica::append(entry next) {
  ensure(next.id.term <= hard_.term, "entry term <= current term");
  unsettle();
  log_.append(next);
  learn(next);
  unwritten_.push_back(std::move(next));
}

void replica::learn(const entry& next) {
  if (next.kind != entry_kind::configuration)
    return;
  auto what = decode_configuration(next.payload);
  ensure(what.has_value(), "a configuration in the log is well formed");
  auto voters = electorate_of(*what);
  memberships_.push_back({next.id.index, std::move(*what), std::move(voters)});
  witness_.configure(membership().what);
  ++membership_changes_;
}

void replica::cut_from(log_index first) {
  ensure(first > commit_, "a committed entry is never overwritten");
  ensure(unwritten_.empty(), "a step truncates the log before it appends");
  unsettle();
  log_.cut_from(first);
  durable_ = std::min(durable_, first - 1);
  cut_batch_ = batch_ + 1;
  while (memberships_.back().at >= first) {
    memberships_.pop_back();
    witness_.configure(membership().what);
    ++membership_changes_;
  }
}

void replica::commit_to(log_index index) {
  ensure(index <= log_.last().index, "commit index <= last log index");
  commit_ = std::max(commit_, index);
  if (unfinished_terms_ > 0 && log_.term_at(commit_) == hard_.term)
    unfinished_terms_ = 0;
}

void replica::on_persisted(const persisted& done) {
  ensure(done.batch <= batch_, "only submitted log batches are persisted");
  durable_batch_ = std::max(durable_batch_, done.batch);
  if (done.batch >= cut_batch_ && log_.holds(done.last))
    durable_ = std::max(durable_, done.last.index);
}

void replica::on_applied(const applied& done, log_index kept_behind) {
  ensure(done.upto.index <= delivered_, "applied index <= delivered index");
  applied_ = std::max(applied_, done.upto.index);
  store_ = done;
  if (done.flushed.index > flushed_.index)
    flushed_ = done.flushed;
  log_.trim(done.voided, 0);
  log_.trim(applied_, config_.log_tail_bytes);
  // A few stay, so that a new leader serves the other followers without the disk.
  log_.trim(std::min(applied_, kept_behind), config_.log_tail_bytes / 16);
}

void replica::release_flushed(log_index kept_behind) {
  const auto needless = std::min(flushed_.index, kept_behind);
  if (flushed_ == released_.upto
      && needless <= std::min(released_.upto.index, released_.kept_behind))
    return;
  released_ = {flushed_, kept_behind};
  to_release_ = released_;
}

unsigned replica::draw_election_timeout() {
  const bool is_short = std::exchange(config_.shortens_first_timeout, false);
  if (is_only_voter() && leader_ == member_id{})
    return 1;
  // Not std::uniform_int_distribution: its results differ between standard libraries.
  const auto drawn = config_.election_timeout_ticks
                     + static_cast<unsigned>(chance_() % config_.election_timeout_ticks);
  if (config_.lacks_state)
    return 4 * drawn;
  return is_short ? drawn - config_.election_timeout_ticks + (2 * config_.heartbeat_ticks) : drawn;
}

unsigned replica::election_delay() const {
  constexpr unsigned max_terms = 8;
  const auto terms = std::min(unfinished_terms_, max_terms);
  const auto for_fsyncs = static_cast<unsigned>(health_.fsync_allowance() / config_.tick_length);
  return terms == 0 ? 0 : (terms * for_fsyncs) + ((terms - 1) * config_.election_timeout_ticks);
}

unsigned replica::draw_short_pause() {
  if (config_.lacks_state)
    return draw_election_timeout();
  return 1 + static_cast<unsigned>(chance_() % std::max(config_.election_timeout_ticks / 3, 1U));
}

void replica::announce(output& step) {
  const bool committed = membership().at <= commit_;
  if (announced_changes_ == membership_changes_
      && (announced_committed_ == committed || membership_changes_ == 0))
    return;
  announced_changes_ = membership_changes_;
  announced_committed_ = committed;
  step.configured = configuration_changed{membership().what, membership().at, committed};
}

void replica::finish(output& step) {
  // The commit hint rides along with entries; it is not worth a write of its own, unless the disk
  // says that there is nothing to hint at.
  const bool contradicts = hard_.settled && hard_.commit < commit_;
  if (contradicts || (!unwritten_.empty() && hard_.commit < commit_)) {
    hard_.commit = commit_;
    hard_changed_ = true;
  }
  batch_ = batch();
  if (contradicts)
    settling_batch_ = batch_;
  if (std::exchange(hard_changed_, false))
    step.to_persist = hard_;
  step.to_append = std::exchange(unwritten_, {});
  step.to_release = std::exchange(to_release_, std::nullopt);
  while (memberships_.size() > 1 && memberships_[1].at <= commit_)
    memberships_.erase(memberships_.begin());
  announce(step);
  step.witness = witness_.take_output();
  step.batch = batch_;
  step.durable_batch = durable_batch_;
  step.term = hard_.term;
  const auto ready = durable_commit();
  if (ready > delivered_ && durable_batch_ >= settling_batch_) {
    step.committed = log_.slice(delivered_ + 1, ready, std::numeric_limits<std::size_t>::max());
    delivered_ = ready;
  }
  check_after_step(*this);
}

} // namespace troupe::raft
