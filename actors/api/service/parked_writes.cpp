#include "actors/api/service/parked_writes.hpp"

#include <utility>

namespace troupe::service {

bool parked_writes::has_room(std::size_t bytes) const {
  return writes_.size() < max_writes_ && bytes_ + bytes <= max_bytes_;
}

void parked_writes::add(proposal write, awaited_call caller) {
  bytes_ += write.payload.size();
  writes_.push_back({std::move(write), std::move(caller)});
}

std::vector<parked_writes::parked_write> parked_writes::take() {
  std::vector<parked_write> result;
  while (!writes_.empty())
    result.push_back(take_first());
  return result;
}

std::vector<call_id> parked_writes::expire(time_point now) {
  std::vector<call_id> expired;
  while (!writes_.empty() && writes_.front().caller.deadline <= now)
    expired.push_back(take_first().caller.call);
  return expired;
}

parked_writes::parked_write parked_writes::take_first() {
  auto first = std::move(writes_.front());
  writes_.pop_front();
  bytes_ -= first.write.payload.size();
  return first;
}

} // namespace troupe::service
