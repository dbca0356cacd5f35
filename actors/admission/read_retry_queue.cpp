#include "actors/admission/read_retry_queue.hpp"

namespace troupe {

bool read_retry_queue::admit(call_id call, std::uint64_t client, std::size_t bytes) {
  if (const auto reservation = reservations_.extract(call)) {
    awaits_edge_charge_ = true;
    if (reservation.mapped().covers(bytes))
      return true;
  }
  return budget_->has_room(bytes, budget_->large_read_priority(client, bytes));
}

void read_retry_queue::postpone(call_event request, std::uint64_t client, std::size_t bytes) {
  const auto call = request.call;
  queued_[call] = {std::move(request), client, bytes};
}

void read_retry_queue::retry(std::vector<call_event>& calls) {
  if (std::exchange(awaits_edge_charge_, false))
    return;
  std::erase_if(queued_, [&](const auto& entry) {
    const auto& [request, client, bytes] = entry.second;
    auto reservation =
      budget_->try_charge_client(client, bytes, budget_->large_read_priority(client, bytes));
    if (!reservation)
      return false;
    reservations_[request.call] = std::move(*reservation);
    calls.push_back(request);
    return true;
  });
}

} // namespace troupe
