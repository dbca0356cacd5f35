#include "actors/api/service/write_queue.hpp"

#include <algorithm>
#include <utility>

namespace troupe::service {

namespace {

std::size_t admission_cost(const proposal& write) {
  return write.payload.size() + write_queue::entry_cost_bytes;
}

} // namespace

void write_queue::add(flow_id flow, pending_write write) {
  const auto cost = admission_cost(write.write);
  waiting_.push(flow, std::move(write), cost);
}

std::vector<call_id> write_queue::trim(std::size_t max_writes, std::size_t max_bytes) {
  std::vector<call_id> dropped;
  while (waiting_.size() > max_writes
         || waiting_.weight() - (waiting_.size() * entry_cost_bytes) > max_bytes)
    dropped.push_back(waiting_.pop_heaviest().caller.call);
  return dropped;
}

std::vector<call_id> write_queue::expire(time_point limit) {
  const auto is_due = [limit](const pending_write& each) { return each.caller.deadline <= limit; };
  std::vector<call_id> expired;
  for (const auto& each : waiting_.take_if(is_due))
    expired.push_back(each.caller.call);
  return expired;
}

std::optional<pending_write> write_queue::take() {
  if (waiting_.empty() || proposed_ >= answered_ + window_bytes_)
    return std::nullopt;
  return waiting_.pop(admission_cost(waiting_.front().write));
}

std::uint64_t write_queue::on_proposed(const proposal& write) {
  proposed_ += admission_cost(write);
  return admission_cost(write);
}

void write_queue::on_answered(std::uint64_t total) {
  answered_ = std::max(answered_, total);
}

} // namespace troupe::service
