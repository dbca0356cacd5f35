#include "actors/apply/pending_calls.hpp"

#include "messages/ensure.hpp"

#include <algorithm>

namespace troupe::apply {

void pending_calls::add(awaited_call call) {
  ensure(call.deadline >= last_deadline_, "deadlines of pending calls never decrease");
  ensure(call.counter > newest_, "proposal counters strictly increase");
  newest_ = call.counter;
  last_deadline_ = call.deadline;
  calls_.push_back({std::move(call)});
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
  if (!place || calls_[*place].awaited.payload.empty())
    return std::nullopt;
  auto call = calls_[*place].awaited;
  take_at(*place);
  return call;
}

void pending_calls::on_committed(std::uint64_t counter) {
  if (const auto place = place_of(counter)) {
    auto& found = calls_[*place];
    found.committed = true;
    found.awaited.payload = {};
  }
}

std::vector<awaited_call>
pending_calls::take_uncommitted(const std::function<bool(const awaited_call&)>& matches) {
  std::vector<awaited_call> result;
  for (auto& each : calls_) {
    if (!each.taken && !each.committed && matches(each.awaited)) {
      result.push_back(each.awaited);
      mark_taken(each);
    }
  }
  drop_taken();
  return result;
}

bool pending_calls::has_bound_command(std::uint64_t upto) const {
  return std::ranges::any_of(calls_, [upto](const slot& each) {
    return !each.taken && !each.committed && each.awaited.is_bound
           && each.awaited.kind == entry_kind::command && each.awaited.counter <= upto;
  });
}

void pending_calls::unbind_changes() {
  for (auto& each : calls_)
    each.awaited.is_bound &= each.awaited.kind == entry_kind::command;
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
  mark_taken(calls_[place]);
  drop_taken();
  return call;
}

void pending_calls::mark_taken(slot& which) {
  which.taken = true;
  which.awaited.payload = {};
  --waiting_;
  if (which.awaited.paced)
    answered_counter_ = std::max(answered_counter_, which.awaited.counter);
}

void pending_calls::drop_taken() {
  while (!calls_.empty() && calls_.front().taken)
    calls_.pop_front();
}

} // namespace troupe::apply
