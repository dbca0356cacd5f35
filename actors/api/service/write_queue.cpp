#include "actors/api/service/write_queue.hpp"

#include <utility>

namespace troupe::service {

void write_queue::add(flow_id flow, pending_write write) {
  const auto weight = write.caller.payload.size() + call_bytes;
  waiting_.push(flow, std::move(write), weight);
}

void write_queue::trim(std::size_t max_writes, std::size_t max_bytes, time_point now) {
  while (waiting_.size() > max_writes
         || waiting_.weight() - (waiting_.size() * call_bytes) > max_bytes)
    trimmed_.emplace_back(now + target_, waiting_.pop_heaviest().caller.call);
}

void write_queue::drop_overdue(time_point now) {
  if (now < next_scan_)
    return;
  next_scan_ = now + target_ / 5;
  const auto is_overdue = [now](const pending_write& each) { return each.overdue_at <= now; };
  for (const auto& each : waiting_.take_if(is_overdue))
    dropped_.push_back(each.caller.call);
}

std::vector<call_id> write_queue::take_dropped(time_point now) {
  for (; !trimmed_.empty() && trimmed_.front().first <= now; trimmed_.pop_front())
    dropped_.push_back(trimmed_.front().second);
  return std::exchange(dropped_, {});
}

std::vector<call_id> write_queue::expire(time_point limit) {
  const auto is_due = [limit](const pending_write& each) { return each.caller.deadline <= limit; };
  std::vector<call_id> expired;
  for (const auto& each : waiting_.take_if(is_due))
    expired.push_back(each.caller.call);
  return expired;
}

std::optional<pending_write> write_queue::take(time_point now) {
  // Lost proposals fill the window until they time out. The answer to a later one frees it.
  const bool probes = now - active_at_ >= 2 * target_;
  while (!waiting_.empty() && (has_room() || probes)) {
    // A stalled fsync may end at any moment, so its latency predicts nothing.
    const bool is_predictable = window_.size() > 0 && !has_slow_log_;
    if (now + (is_predictable ? 2 : 0) * window_.latency() < waiting_.front().client_deadline)
      return waiting_.pop(waiting_.front().cost);
    dropped_.push_back(waiting_.pop(0).caller.call);
  }
  return std::nullopt;
}

void write_queue::on_proposed(const pending_write& write, time_point now) {
  window_.add(write.caller.counter, write.cost, now);
  byte_window_.add(write.caller.counter, write.caller.payload.size(), now);
  active_at_ = now;
}

void write_queue::on_answered(const applied& done, time_point now) {
  // Refusals and timeouts are reported without a new applied index.
  const bool served = std::exchange(applied_, done.upto.index) != done.upto.index;
  byte_window_.complete(done.answered_counter, now, served);
  if (window_.complete(done.answered_counter, now, served))
    active_at_ = now;
  // The latency of the last write before an outage says nothing about the writes after it.
  if (window_.size() == 0 && window_.latency() > 2 * target_)
    window_.reset();
}

} // namespace troupe::service
