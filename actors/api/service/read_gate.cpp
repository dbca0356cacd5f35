#include "actors/api/service/read_gate.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace troupe::service {

namespace {

void append_to(std::vector<gated_read>& target, std::vector<gated_read>&& more) {
  if (target.empty())
    target = std::move(more);
  else
    target.insert(target.end(), std::make_move_iterator(more.begin()),
                  std::make_move_iterator(more.end()));
}

} // namespace

void read_gate::add_serializable(gated_read read) {
  count_in(read);
  if (confirmed_.empty() || confirmed_.front().index != log_index{})
    confirmed_.push_front({});
  confirmed_.front().reads.push_back(std::move(read));
}

void read_gate::add_linearizable(gated_read read) {
  count_in(read);
  unconfirmed_.push_back(std::move(read));
}

std::optional<read_index_request> read_gate::next_round(time_point now) {
  if (!in_flight_.may_begin(now))
    return std::nullopt;
  drop_cancelled(unconfirmed_);
  if (unconfirmed_.empty())
    return std::nullopt;
  in_flight_.begin(++last_round_, std::exchange(unconfirmed_, {}), now);
  return read_index_request{last_round_};
}

std::vector<gated_read> read_gate::on(const read_index_reply& reply, time_point now) {
  if (!in_flight_.contains(reply.round))
    return {};
  if (reply.error != errc::none) {
    auto reads = in_flight_.remove(reply.round);
    drop_cancelled(reads);
    for (const auto& read : reads)
      count_out(read);
    return reads;
  }
  if (confirmed_.empty() || confirmed_.back().index < reply.index)
    confirmed_.push_back({reply.index, {}});
  in_flight_.confirm(reply.round, now,
                     [&](auto& reads) { append_to(confirmed_.back().reads, std::move(reads)); });
  return {};
}

std::vector<gated_read> read_gate::take_ready() {
  std::vector<gated_read> result;
  while (caught_up_ && !confirmed_.empty() && confirmed_.front().index <= applied_) {
    append_to(result, std::move(confirmed_.front().reads));
    confirmed_.pop_front();
  }
  drop_cancelled(result);
  for (const auto& read : result)
    count_out(read);
  return result;
}

std::optional<std::uint64_t> read_gate::abandon_round(time_point now,
                                                      std::chrono::nanoseconds retry_after) {
  if (!in_flight_.is_overdue(now, retry_after))
    return std::nullopt;
  const auto number = in_flight_.rounds().front().number;
  auto newest = std::exchange(unconfirmed_, {});
  for (auto& round : in_flight_.rounds())
    append_to(unconfirmed_, std::move(round.reads));
  append_to(unconfirmed_, std::move(newest));
  in_flight_.clear();
  return number;
}

std::vector<read_gate::expired_read> read_gate::expire(time_point now) {
  std::vector<expired_read> expired;
  drop_expired(unconfirmed_, now, errc::timeout, expired);
  for (auto& round : in_flight_.rounds())
    drop_expired(round.reads, now, errc::timeout, expired);
  for (auto& group : confirmed_)
    drop_expired(group.reads, now, errc::timeout_waiting_for_apply, expired);
  return expired;
}

bool read_gate::forget(call_id call) {
  return cancellable_.erase(call) != 0;
}

void read_gate::count_in(const gated_read& read) {
  if (read.cancellable)
    cancellable_.insert(read.call.call);
  ++waiting_;
  waiting_bytes_ += read.call.body.size();
}

void read_gate::count_out(const gated_read& read) {
  if (read.cancellable)
    cancellable_.erase(read.call.call);
  --waiting_;
  waiting_bytes_ -= read.call.body.size();
}

void read_gate::drop_cancelled(std::vector<gated_read>& reads) {
  std::erase_if(reads, [&](const gated_read& read) {
    if (!read.cancellable || cancellable_.contains(read.call.call))
      return false;
    count_out(read);
    return true;
  });
}

void read_gate::drop_expired(std::vector<gated_read>& reads, time_point now, errc reason,
                             std::vector<expired_read>& expired) {
  drop_cancelled(reads);
  std::erase_if(reads, [&](const gated_read& read) {
    if (std::min(read.patience, read.call.deadline) > now)
      return false;
    count_out(read);
    expired.push_back({read.call.call, reason});
    return true;
  });
}

} // namespace troupe::service
