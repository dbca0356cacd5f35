#include "actors/raft/core/witness_lock.hpp"

#include "messages/bootstrap_record.hpp"

#include <algorithm>
#include <limits>
#include <utility>

namespace troupe::raft {

namespace {

// In election timeouts.
constexpr unsigned witness_deadline = 5;
constexpr unsigned healthy_read_interval = 5;
/// A follower does not report the record of a new epoch as missing before this.
constexpr unsigned record_creation_time = 3;
/// The revision of a busy witness is stored this often.
constexpr unsigned position_store_interval = 60;

/// No record is newer than one with this generation, which is never sent to the witness.
constexpr auto abandoned_generation = std::numeric_limits<std::uint64_t>::max();

bool is_same_cluster(const witness_record& a, const witness_record& b) {
  return a.cluster == b.cluster && a.bootstrap == b.bootstrap;
}

} // namespace

witness_lock::witness_lock(member_id self, unsigned election_timeout_ticks,
                           std::optional<witness_memory> stored)
    : self_(self), seen_(stored ? stored->record : witness_record{}),
      position_(stored ? stored->position : witness_position{}),
      must_void_(seen_.generation == abandoned_generation), timeout_(election_timeout_ticks) {}

void witness_lock::configure(const configuration& members) {
  awaits_second_voter_ = members.voters() == std::set{self_} && members.coming_voters().size() > 1;
  lone_voters_ = electorate_of(members);
  auto& pair = members.is_joint() ? lone_voters_.outgoing : lone_voters_.incoming;
  const bool is_pair = pair.size() == 2 && std::erase(pair, self_) == 1;
  const auto peer = is_pair ? std::exchange(pair.front(), self_) : member_id{};
  const witness_record initial{.cluster = members.cluster,
                               .bootstrap = bootstrap_id_of(members),
                               .epoch = members.witness_epoch,
                               .location = initial_.location};
  if (peer == peer_ && initial == initial_)
    return;
  peer_ = peer;
  initial_ = initial;
  is_held_ = is_alone_ = is_behind_ = may_create_ = false;
  pending_ = request_kind::none;
  verdict_ = witness_state::starting;
  due_at_ = epoch_since_ = now_;
}

void witness_lock::on_tick() {
  if (++now_ < due_at_ || (peer_ == member_id{} && !must_void_) || !initial_.bootstrap)
    return;
  if (pending_ == request_kind::none)
    send({});
  else
    on({.id = last_request_, .error = "the request timed out"}, {});
}

void witness_lock::on(const witness_response& response, log_index last) {
  if (response.id != last_request_
      || std::exchange(pending_, request_kind::none) == request_kind::none)
    return;
  due_at_ = now_ + timeout_;
  error_ = response.error;
  if (!error_.empty()) {
    verdict_ = witness_state::unavailable;
    // Healthy pairs must not add to the load of a witness that is overloaded.
    if (peer_ == member_id{} || (has_record() && seen_.holder == member_id{}))
      due_at_ = now_ + healthy_read_interval * timeout_;
    next_write_at_ = now_ + timeout_ / 4;
    return;
  }
  reachable_until_ = now_ + 2;
  initial_.location = response.location;
  found_ = decode_witness_record(response.value.value_or(""));
  key_created_ = response.created;
  key_version_ = response.version;
  verdict_ = judge(response);
  if (verdict_ == witness_state::ready && is_restored(response))
    abandon(initial_.epoch);
  must_void_ = seen_.generation == abandoned_generation && found_ && is_same_cluster(*found_, seen_)
               && found_->epoch != entry_id{} && found_->epoch <= seen_.epoch;
  if (must_void_)
    write_void();
  if (!found_ || verdict_ != witness_state::ready) {
    is_held_ = is_alone_ = false;
    return;
  }
  failed_epochs_ = 0;
  next_epoch_at_ = now_;
  is_behind_ = last < found_->commit;
  if (is_behind_)
    error_ = "the Raft log lacks entries that this member had: its data directory is an old copy";
  const auto before = std::exchange(position_, response.position);
  const bool is_new = std::exchange(seen_, *found_) != *found_;
  if (is_new) {
    is_held_ = response.swapped && is_holder();
    is_alone_ = false;
  }
  if (is_new || position_.term != before.term || position_.revision < before.revision
      || (position_.revision != stored_revision_ && now_ >= next_store_at_))
    store();
  if (seen_.holder == member_id{})
    due_at_ = now_ + healthy_read_interval * timeout_;
}

witness_state witness_lock::judge(const witness_response& response) const {
  if (!response.value)
    return witness_state::missing;
  const bool has_epoch = initial_.epoch != entry_id{};
  if (!found_ || !is_same_cluster(*found_, initial_)
      || (has_epoch && found_->epoch > initial_.epoch))
    return witness_state::foreign;
  const bool is_rolled_back =
    has_record() && *found_ != seen_ && found_->generation <= seen_.generation;
  const bool is_copy =
    found_->location != response.location
    || (found_->is_bound()
        && (found_->created != response.created || found_->generation != response.version));
  return has_epoch && found_->epoch == initial_.epoch && !is_copy && !is_rolled_back
           ? witness_state::ready
           : witness_state::outdated;
}

// A restore cannot mislead the member that holds the lock, or one that is locked out.
bool witness_lock::is_restored(const witness_response& response) const {
  return has_record() && !is_held_ && found_ && found_->holder != peer_
         && (response.position.term < position_.term
             || response.position.revision < position_.revision);
}

void witness_lock::store() {
  output().seen = {seen_, position_};
  stored_revision_ = position_.revision;
  next_store_at_ = now_ + position_store_interval * timeout_;
}

void witness_lock::abandon(entry_id epoch) {
  if (self_ == member_id{} || !initial_.bootstrap || epoch == entry_id{})
    return;
  seen_ = {.cluster = initial_.cluster,
           .bootstrap = initial_.bootstrap,
           .epoch = epoch,
           .generation = abandoned_generation};
  verdict_ = witness_state::outdated;
  is_held_ = is_alone_ = false;
  must_void_ = true;
  store();
}

bool witness_lock::has_record() const {
  return peer_ != member_id{} && seen_.epoch == initial_.epoch && is_same_cluster(seen_, initial_);
}

bool witness_lock::is_replaceable() const {
  return verdict_ == witness_state::missing || verdict_ == witness_state::outdated;
}

void witness_lock::acquire() {
  is_alone_ = is_held_;
  if (!is_held_ && has_record() && seen_.holder != peer_ && !is_replaceable() && !is_behind_
      && seen_.generation != abandoned_generation && verdict_ != witness_state::foreign)
    write_holder(self_);
}

void witness_lock::refresh() {
  if (!is_writing() && state() == witness_state::held_by_peer)
    probe();
}

void witness_lock::probe() {
  send({.is_urgent = true});
  pending_ = request_kind::probe;
}

void witness_lock::release(log_index commit) {
  suspend();
  // While the witness is unavailable, keeping the lock lets this member survive its peer.
  if (is_holder() && verdict_ == witness_state::ready)
    write_holder({}, commit);
}

void witness_lock::stamp(log_index commit, log_index mark) {
  if (state() == witness_state::ready && seen_.is_bound() && seen_.commit < mark && mark <= commit)
    write_holder({}, commit);
}

void witness_lock::write_void() {
  auto next = initial_;
  next.epoch = {};
  send({.expected = found_, .next = next});
}

void witness_lock::write_holder(member_id holder, log_index commit) {
  if (is_writing() || now_ < next_write_at_)
    return;
  // A member that can send but not receive would take the lock without ever learning of it.
  if (!is_holder() && now_ >= reachable_until_)
    return probe();
  is_held_ = false;
  next_write_at_ = now_ + 1;
  auto next = seen_;
  ++next.generation;
  next.holder = holder;
  if (next.is_bound())
    next.commit = std::max(next.commit, commit);
  send({.expected = seen_, .next = next});
}

bool witness_lock::needs_epoch() const {
  const bool is_unbound = state() == witness_state::ready && !seen_.is_bound();
  return peer_ != member_id{} && (is_replaceable() || is_unbound) && !may_create_ && !is_writing()
         && now_ >= next_epoch_at_;
}

void witness_lock::on_epoch_started() {
  constexpr unsigned max_doublings = 6;
  may_create_ = true;
  next_epoch_at_ = now_ + (timeout_ << std::min(failed_epochs_++, max_doublings));
}

void witness_lock::create_record(log_index commit) {
  if (!is_replaceable() || !may_create_ || is_writing())
    return;
  // The create revision is known only once the key exists.
  if (!found_)
    return write_void();
  may_create_ = false;
  auto first = initial_;
  first.generation = key_version_ + 1;
  first.created = key_created_;
  first.commit = commit;
  send({.expected = found_, .next = first});
}

void witness_lock::send(witness_request request) {
  request.id = ++last_request_;
  pending_ = request.next ? request_kind::swap : request_kind::read;
  due_at_ = now_ + witness_deadline * timeout_;
  output().request = request;
}

witness_state witness_lock::state() const {
  if (peer_ == member_id{})
    return self_ == member_id{} ? witness_state::none : witness_state::unused;
  if (is_replaceable() && !has_record()
      && (initial_.epoch == entry_id{} || now_ < epoch_since_ + record_creation_time * timeout_))
    return witness_state::starting;
  if (verdict_ == witness_state::ready && is_behind_)
    return witness_state::held_by_peer;
  if (verdict_ != witness_state::ready || seen_.holder == member_id{})
    return verdict_;
  return is_holder() ? witness_state::held : witness_state::held_by_peer;
}

witness_output& witness_lock::output() {
  return output_ ? *output_ : output_.emplace();
}

std::unique_ptr<witness_output> witness_lock::collect_output() {
  if (const auto now = state(); std::exchange(shown_state_, now) != now) {
    output().state = now;
    output().error = error_;
  }
  if (const bool now = is_alone_ || awaits_second_voter_; std::exchange(shown_alone_, now) != now)
    output().is_alone = now;
  if (!output_)
    return nullptr;
  auto result = std::make_unique<witness_output>(std::move(*output_));
  output_.reset();
  return result;
}

} // namespace troupe::raft
