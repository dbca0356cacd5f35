#include "actors/relay/leases/keep_alive_stream.hpp"

#include <set>
#include <utility>

namespace troupe::relays {

namespace {

constexpr std::size_t queued_renewal_bytes = 32;
constexpr std::size_t started_renewal_bytes = 192;

rpc_answer renewal_answer(call_id call, const blob& response) {
  return {.call = call, .has_message = true, .wants_writable = false, .message = response};
}

} // namespace

void keep_alive_stream::add(std::int64_t lease, time_point now) {
  if (bytes() == 0)
    since_ = now;
  if (!ending_)
    queued_.push_back(lease);
}

void keep_alive_stream::close(clients::call_status status) {
  if (!ending_)
    ending_ = std::move(status);
}

std::optional<keep_alive_stream::renewal> keep_alive_stream::take_unsent() {
  for (auto next = started_.upper_bound(sent_upto_); next != started_.end(); ++next) {
    sent_upto_ = next->first;
    if (!next->second.response)
      return renewal{next->first, next->second.lease};
  }
  if (next_queued_ == queued_.size())
    return std::nullopt;
  const auto lease = queued_[next_queued_++];
  if (2 * next_queued_ >= queued_.size()) {
    const auto taken = static_cast<std::ptrdiff_t>(std::exchange(next_queued_, 0));
    queued_ = std::vector<std::int64_t>(queued_.begin() + taken, queued_.end());
  }
  sent_upto_ = ++last_number_;
  started_.emplace(last_number_, result{lease});
  return renewal{last_number_, lease};
}

void keep_alive_stream::on_response(std::uint64_t number, blob response) {
  if (const auto found = started_.find(number); found != started_.end())
    found->second.response = std::move(response);
}

void keep_alive_stream::on_failure(std::uint64_t number, clients::call_status status) {
  const auto found = started_.find(number);
  if (found == started_.end())
    return;
  started_.erase(found, started_.end());
  next_queued_ = queued_.size();
  ending_ = std::move(status);
}

bool keep_alive_stream::deliver(time_point now, std::vector<rpc_answer>& out) {
  for (; !started_.empty(); started_.erase(started_.begin())) {
    const auto& response = started_.begin()->second.response;
    if (!response)
      break;
    out.push_back(renewal_answer(call_, *response));
    since_ = now;
  }
  if (!ending_ || bytes() > 0)
    return false;
  out.push_back(refuse_with(call_, ending_->ok() ? errc::none : errc::unhealthy, ending_->message));
  out.back().grpc_status = static_cast<std::uint8_t>(ending_->code);
  return true;
}

void keep_alive_stream::deliver_out_of_order(std::vector<rpc_answer>& out) {
  std::set<std::int64_t> undecided;
  for (auto next = started_.begin(); next != started_.end();) {
    const auto& [lease, response] = next->second;
    if (response && !undecided.contains(lease)) {
      out.push_back(renewal_answer(call_, *response));
      next = started_.erase(next);
    } else {
      undecided.insert(lease);
      ++next;
    }
  }
}

std::size_t keep_alive_stream::bytes() const {
  return ((queued_.size() - next_queued_) * queued_renewal_bytes)
         + (started_.size() * started_renewal_bytes);
}

} // namespace troupe::relays
