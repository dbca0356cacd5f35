#include "actors/apply/pending_calls.hpp"

#include "messages/ensure.hpp"

#include <algorithm>

namespace troupe::apply {

void pending_calls::add(const awaited_call& call) {
  ensure(call.deadline >= last_deadline_, "deadlines of pending calls never decrease");
  ensure(call.counter > newest_, "proposal counters strictly increase");
  newest_ = call.counter;
  last_deadline_ = call.deadline;
  calls_.push_back({call});
  ++waiting_;
}

bool pending_calls::contains(std::uint64_t counter) const {
  return place_of(counter).has_value();
}

blob pending_calls::tail_of(std::uint64_t counter) const {
  const auto place = place_of(counter);
  return place ? calls_[*place].awaited.response_tail : blob{};
}

std::optional<call_id> pending_calls::take(std::uint64_t counter) {
  const auto place = place_of(counter);
  return place ? std::optional{take_at(*place)} : std::nullopt;
}

std::optional<awaited_call> pending_calls::take_repeatable(std::uint64_t counter) {
  const auto place = place_of(counter);
  if (!place || calls_[*place].awaited.repeatable.empty())
    return std::nullopt;
  auto call = calls_[*place].awaited;
  take_at(*place);
  return call;
}

std::vector<call_id> pending_calls::give_up(std::uint64_t upto) {
  std::vector<call_id> given_up;
  while (!calls_.empty() && calls_.front().awaited.counter <= upto)
    given_up.push_back(take_at(0));
  return given_up;
}

std::vector<call_id> pending_calls::expire(time_point now) {
  std::vector<call_id> expired;
  while (!calls_.empty() && calls_.front().awaited.deadline <= now)
    expired.push_back(take_at(0));
  return expired;
}

std::optional<std::size_t> pending_calls::place_of(std::uint64_t counter) const {
  if (calls_.empty())
    return std::nullopt;
  // Counters are consecutive, except for the member's own proposals.
  if (const auto place = counter - calls_.front().awaited.counter;
      place < calls_.size() && calls_[place].awaited.counter == counter)
    return calls_[place].taken ? std::nullopt : std::optional<std::size_t>{place};
  const auto found =
    std::ranges::lower_bound(calls_, counter, {}, [](const slot& x) { return x.awaited.counter; });
  if (found == calls_.end() || found->awaited.counter != counter || found->taken)
    return std::nullopt;
  return found - calls_.begin();
}

call_id pending_calls::take_at(std::size_t place) {
  const auto call = calls_[place].awaited.call;
  calls_[place].taken = true;
  calls_[place].awaited.repeatable = {};
  --waiting_;
  if (const auto& awaited = calls_[place].awaited; awaited.paced)
    answered_counter_ = std::max(answered_counter_, awaited.counter);
  while (!calls_.empty() && calls_.front().taken)
    calls_.pop_front();
  return call;
}

} // namespace troupe::apply
