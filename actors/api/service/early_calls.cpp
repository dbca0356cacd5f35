#include "actors/api/service/early_calls.hpp"

#include <utility>

namespace troupe::service {

bool early_calls::add(const call_event& event, time_point deadline) {
  bool begins = event.kind == call_event::what::request || event.kind == call_event::what::open;
  if (!begins && !by_call_.contains(event.call))
    return true;
  if (event.kind == call_event::what::cancel) {
    forget(event.call);
    return true;
  }
  if (events_.size() >= max_events_ || bytes_ + event.body.size() > max_bytes_) {
    forget(event.call);
    return false;
  }
  bytes_ += event.body.size();
  auto& call = by_call_.try_emplace(event.call, kept_call{deadline, {}}).first->second;
  call.events.push_back(events_.insert(events_.end(), event));
  return true;
}

std::vector<call_event> early_calls::expire(time_point now) {
  std::vector<call_event> result;
  for (const auto& [call, kept] : by_call_)
    if (kept.deadline <= now)
      result.push_back(*kept.events.front());
  for (const auto& first : result)
    forget(first.call);
  return result;
}

std::list<call_event> early_calls::take() {
  by_call_.clear();
  bytes_ = 0;
  return std::exchange(events_, {});
}

std::vector<call_event> early_calls::take(const call_id& call) {
  std::vector<call_event> result;
  if (const auto found = by_call_.find(call); found != by_call_.end())
    for (const auto event : found->second.events)
      result.push_back(*event);
  forget(call);
  return result;
}

void early_calls::forget(const call_id& call) {
  auto found = by_call_.find(call);
  if (found == by_call_.end())
    return;
  for (auto event : found->second.events) {
    bytes_ -= event->body.size();
    events_.erase(event);
  }
  by_call_.erase(found);
}

} // namespace troupe::service
