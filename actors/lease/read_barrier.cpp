#include "actors/lease/read_barrier.hpp"

#include <algorithm>
#include <iterator>

namespace troupe::lease {

std::optional<read_index_request> read_barrier::next_round(time_point now) {
  if (under_way_ || pausing_ || covered_ == entered_)
    return std::nullopt;
  under_way_ = round{next_round_++, now, entered_};
  return read_index_request{under_way_->number};
}

void read_barrier::on(const read_index_reply& reply) {
  if (!under_way_ || under_way_->number != reply.round)
    return;
  auto last_ticket = under_way_->last_ticket;
  under_way_.reset();
  if (reply.error != errc::none) {
    pausing_ = true;
    return;
  }
  covered_ = last_ticket;
  // A later round may be answered by somebody whose commit index lags; what was said before holds.
  if (!confirmed_.empty() && reply.index <= confirmed_.back().index)
    confirmed_.back().last_ticket = last_ticket;
  else
    confirmed_.push_back({reply.index, last_ticket});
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
  if (under_way_ && now - under_way_->started >= retry_after)
    under_way_.reset();
}

} // namespace troupe::lease
