#include "actors/api/service/waiting_calls.hpp"

#include <utility>

namespace troupe::service {

void waiting_calls::add(const call_event& event, wait_reason reason, time_point deadline) {
  auto& call = calls_.try_emplace(event.call, entry{reason, deadline, {}}).first->second;
  auto& list = list_of(call.reason);
  call.events.push_back(list.insert(list.end(), event));
  call.first_events += deadline == call.deadline ? 1 : 0;
  ++size_;
  bytes_ += event.body.size();
}

std::optional<wait_reason> waiting_calls::reason_of(const call_id& call) const {
  const auto found = calls_.find(call);
  return found == calls_.end() ? std::nullopt : std::optional{found->second.reason};
}

std::size_t waiting_calls::first_events_of(const call_id& call) const {
  const auto found = calls_.find(call);
  return found == calls_.end() ? 0 : found->second.first_events;
}

std::vector<call_event> waiting_calls::take(const call_id& call) {
  std::vector<call_event> result;
  if (const auto found = calls_.extract(call))
    for (const auto event : found.mapped().events)
      result.push_back(remove(found.mapped().reason, event));
  return result;
}

std::vector<call_event> waiting_calls::take(wait_reason reason) {
  std::vector<call_event> result;
  for (auto& list = list_of(reason); !list.empty();)
    calls_.erase(result.emplace_back(remove(reason, list.begin())).call);
  return result;
}

std::vector<call_id> waiting_calls::due_by(time_point limit) const {
  std::vector<call_id> result;
  for (const auto& [call, waiting] : calls_)
    if (waiting.deadline <= limit)
      result.push_back(call);
  return result;
}

call_event waiting_calls::remove(wait_reason reason, event_list::iterator event) {
  auto result = std::move(*event);
  list_of(reason).erase(event);
  --size_;
  bytes_ -= result.body.size();
  return result;
}

} // namespace troupe::service
