#include "actors/client/transport/endpoint_selector.hpp"

#include <algorithm>
#include <random>

namespace troupe::clients {

using namespace std::chrono_literals;

endpoint_selector::endpoint_selector(event_loop& loop, channel_list channels) : loop_{loop} {
  for (auto& transport : channels)
    add(std::move(transport));
}

void endpoint_selector::spread(std::uint32_t number, std::chrono::nanoseconds grace) {
  std::swap(order_.front(), order_[number % size()]);
  std::shuffle(order_.begin() + 1, order_.end(), std::mt19937{number});
  grace_ = grace;
}

std::optional<std::size_t> endpoint_selector::ready(pin only) {
  if (only)
    return at(*only).connect() == channel::state::ready ? only : std::nullopt;
  if (!chosen_ || at(*chosen_).connect() != channel::state::ready)
    chosen_ = search();
  return chosen_;
}

bool endpoint_selector::closed(pin only) const {
  for (std::size_t i = 0; i < size(); ++i)
    if (only.value_or(i) == i && at(i).connect() != channel::state::closed)
      return false;
  return true;
}

std::optional<std::size_t> endpoint_selector::search() {
  const auto now = loop_.now();
  if (left_ && !skip_left_until_)
    skip_left_until_ = now + 500ms;
  if (!grace_ends_)
    grace_ends_ = now + grace_;
  const auto first = left_ ? std::ranges::find(order_, *left_) - order_.begin() + 1 : 0;
  bool others_connecting = false;
  for (std::size_t i = 0; i < size(); ++i) {
    const auto index = order_[(static_cast<std::size_t>(first) + i) % size()];
    const auto state = at(index).connect();
    const bool skip =
      others_connecting && now < (index == left_ ? *skip_left_until_ : *grace_ends_);
    if (state == channel::state::ready && !skip) {
      grace_ends_.reset();
      return index;
    }
    others_connecting |= state == channel::state::connecting;
  }
  return std::nullopt;
}

void endpoint_selector::leave(std::size_t index) {
  if (chosen_ != index)
    return;
  left_ = std::exchange(chosen_, std::nullopt);
  skip_left_until_.reset();
}

operation_ptr endpoint_selector::wait(pin only, wait_list::callback done) {
  if (poll_timer_ == nullptr) {
    polling_since_ = loop_.now();
    schedule_poll();
  }
  return (only ? endpoints_[*only].pinned_waiters : waiters_).add(std::move(done));
}

void endpoint_selector::schedule_poll() {
  // Polling adds at most an eighth to the wait.
  const auto now = loop_.now();
  const auto pause = std::clamp<std::chrono::nanoseconds>((now - polling_since_) / 8, 100us, 50ms);
  poll_timer_ = loop_.start_timer(now + pause, [this] { poll(); });
}

void endpoint_selector::poll() {
  wait_list due;
  bool still_waiting = false;
  const auto check = [&](wait_list& waiters, pin only) {
    if (!waiters.empty() && (ready(only) || closed(only)))
      due.take(waiters);
    still_waiting |= !waiters.empty();
  };
  check(waiters_, std::nullopt);
  for (std::size_t i = 0; i < size(); ++i)
    check(endpoints_[i].pinned_waiters, i);
  poll_timer_.reset();
  if (still_waiting)
    schedule_poll();
  due.notify({});
}

bool endpoint_selector::is_diagnosing() const {
  return std::ranges::any_of(endpoints_, [](const auto& one) { return one.diagnosis != nullptr; });
}

void endpoint_selector::on_diagnosed(endpoint& one, const call_status& problem) {
  one.problem = problem;
  one.problem_expires = loop_.now() + 1s;
  one.diagnosis.reset();
  if (!is_diagnosing())
    diagnosis_waiters_.notify({});
}

operation_ptr endpoint_selector::diagnose(pin only, wait_list::callback done) {
  for (std::size_t i = 0; i < size(); ++i) {
    auto& one = endpoints_[i];
    if (only.value_or(i) != i || one.diagnosis != nullptr || loop_.now() < one.problem_expires)
      continue;
    one.diagnosis = one.transport->diagnose(
      [this, &one](const call_status& status) { on_diagnosed(one, status); });
  }
  if (is_diagnosing())
    return diagnosis_waiters_.add(std::move(done));
  return loop_.start_timer(loop_.now(), [done = std::move(done)] { done({}); });
}

call_status endpoint_selector::problem(pin only) const {
  call_status result;
  for (std::size_t i = 0; i < size(); ++i) {
    const auto& found = endpoints_[i].problem;
    if (only.value_or(i) != i || !found.tls_failure)
      continue;
    result.connection_problem += (result.tls_failure ? "; " : "") + found.connection_problem;
    result.tls_failure = true;
  }
  if (!result.tls_failure)
    result.connection_problem = endpoints_[only.value_or(0)].problem.connection_problem;
  if (result.connection_problem.empty())
    result.connection_problem = "the endpoint does not respond";
  return result;
}

} // namespace troupe::clients
