#include "actors/lease/read_barrier.hpp"

#include <algorithm>
#include <iterator>

namespace troupe::lease {

std::optional<read_index_request> read_barrier::next_round(time_point now) {
  const auto requested = in_flight_.empty() ? covered_ : in_flight_.rounds().back().reads;
  if (pausing_ || requested == entered_ || !in_flight_.may_begin(now))
    return std::nullopt;
  in_flight_.begin(next_round_, entered_, now);
  return read_index_request{next_round_++};
}

void read_barrier::on(const read_index_reply& reply, time_point now) {
  if (!in_flight_.contains(reply.round))
    return;
  if (reply.error != errc::none) {
    in_flight_.remove(reply.round);
    pausing_ = true;
    return;
  }
  in_flight_.confirm(reply.round, now, [&](std::uint64_t last_ticket) { covered_ = last_ticket; });
  // A later round may be answered by somebody whose commit index lags; what was said before holds.
  if (!confirmed_.empty() && reply.index <= confirmed_.back().index)
    confirmed_.back().last_ticket = covered_;
  else
    confirmed_.push_back({reply.index, covered_});
  on_applied(applied_);
}

std::uint64_t read_barrier::confirmed_upto(log_index index) const {
  const auto beyond = std::ranges::upper_bound(confirmed_, index, {}, &confirmed::index);
  return beyond == confirmed_.begin() ? passed_ : std::prev(beyond)->last_ticket;
}

void read_barrier::on_applied(log_index applied) {
  applied_ = std::max(applied_, applied);
  for (; !confirmed_.empty() && confirmed_.front().index <= applied_; confirmed_.pop_front())
    passed_ = confirmed_.front().last_ticket;
}

void read_barrier::on_tick(time_point now, std::chrono::nanoseconds retry_after) {
  pausing_ = false;
  if (in_flight_.is_overdue(now, retry_after))
    in_flight_.clear();
}

} // namespace troupe::lease
