#include "actors/raft/core/witness_lock.hpp"

#include "messages/bootstrap_record.hpp"

#include <algorithm>
#include <utility>

namespace troupe::raft {

namespace {

// In election timeouts.
constexpr unsigned witness_deadline = 5;
constexpr unsigned healthy_read_interval = 5;
/// A follower does not report the record of a new epoch as missing before this.
constexpr unsigned record_creation_time = 3;

bool is_same_cluster(const witness_record& a, const witness_record& b) {
  return a.cluster == b.cluster && a.bootstrap == b.bootstrap;
}

} // namespace

witness_lock::witness_lock(member_id self, unsigned election_timeout_ticks,
                           std::optional<witness_record> stored)
    : self_(self), seen_(stored.value_or(witness_record{})), timeout_(election_timeout_ticks) {}

void witness_lock::configure(const configuration& members) {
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
  is_held_ = is_alone_ = may_create_ = false;
  pending_ = request_kind::none;
  verdict_ = witness_state::starting;
  due_at_ = epoch_since_ = now_;
}

void witness_lock::on_tick() {
  if (++now_ < due_at_ || peer_ == member_id{} || !initial_.bootstrap)
    return;
  if (pending_ == request_kind::none)
    send({});
  else
    on({.id = last_request_, .error = "the request timed out"});
}

void witness_lock::on(const witness_response& response) {
  if (response.id != last_request_
      || std::exchange(pending_, request_kind::none) == request_kind::none)
    return;
  due_at_ = now_ + timeout_;
  error_ = response.error;
  if (!error_.empty()) {
    verdict_ = witness_state::unavailable;
    // Healthy pairs must not add to the load of a witness that is overloaded.
    if (has_record() && seen_.holder == member_id{})
      due_at_ = now_ + healthy_read_interval * timeout_;
    next_write_at_ = now_ + timeout_ / 4;
    return;
  }
  reachable_until_ = now_ + 2;
  initial_.location = response.location;
  found_ = decode_witness_record(response.value.value_or(""));
  verdict_ = judge(response);
  if (!found_ || verdict_ != witness_state::ready) {
    is_held_ = is_alone_ = false;
    return;
  }
  failed_epochs_ = 0;
  next_epoch_at_ = now_;
  if (std::exchange(seen_, *found_) != *found_) {
    output().seen = seen_;
    is_held_ = response.swapped && is_holder();
    is_alone_ = false;
  }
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
  return has_epoch && found_->epoch == initial_.epoch && found_->location == response.location
             && !is_rolled_back
           ? witness_state::ready
           : witness_state::outdated;
}

bool witness_lock::has_record() const {
  return peer_ != member_id{} && seen_.epoch == initial_.epoch && is_same_cluster(seen_, initial_);
}

bool witness_lock::is_replaceable() const {
  return verdict_ == witness_state::missing || verdict_ == witness_state::outdated;
}

void witness_lock::acquire() {
  is_alone_ = is_held_;
  if (!is_held_ && has_record() && seen_.holder != peer_ && !is_replaceable()
      && verdict_ != witness_state::foreign)
    write_holder(self_);
}

void witness_lock::refresh() {
  if (is_writing() || state() != witness_state::held_by_peer)
    return;
  send({});
  pending_ = request_kind::probe;
}

void witness_lock::release() {
  suspend();
  // While the witness is unavailable, keeping the lock lets this member survive its peer.
  if (is_holder() && verdict_ == witness_state::ready)
    write_holder({});
}

void witness_lock::write_holder(member_id holder) {
  if (is_writing() || now_ < next_write_at_)
    return;
  // A member that can send but not receive would take the lock without ever learning of it.
  if (!is_holder() && now_ >= reachable_until_) {
    send({});
    pending_ = request_kind::probe;
    return;
  }
  is_held_ = false;
  next_write_at_ = now_ + 1;
  auto next = seen_;
  ++next.generation;
  next.holder = holder;
  send({.expected = seen_, .next = next});
}

bool witness_lock::needs_epoch() const {
  return is_replaceable() && !may_create_ && !is_writing() && now_ >= next_epoch_at_;
}

void witness_lock::on_epoch_started() {
  constexpr unsigned max_doublings = 6;
  may_create_ = true;
  next_epoch_at_ = now_ + (timeout_ << std::min(failed_epochs_++, max_doublings));
}

void witness_lock::create_record() {
  if (is_replaceable() && std::exchange(may_create_, false))
    send({.expected = found_, .next = initial_});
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
  if (std::exchange(shown_alone_, is_alone_) != is_alone_)
    output().is_alone = is_alone_;
  if (!output_)
    return nullptr;
  auto result = std::make_unique<witness_output>(std::move(*output_));
  output_.reset();
  return result;
}

} // namespace troupe::raft
