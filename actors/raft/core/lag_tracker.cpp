#include "actors/raft/core/lag_tracker.hpp"

#include <algorithm>
#include <utility>

namespace troupe::raft {

void lag_tracker::sample(duration now, std::uint64_t submitted, std::uint64_t completed) {
  constexpr std::chrono::seconds slowness_lifetime{10};
  constexpr std::chrono::minutes longest_window{10};
  if (std::exchange(completed_, completed) != completed) {
    progress_at_ = now;
    if (lag() < slow_)
      slow_completions_ = 0;
    else if (slow_completions_++ == 0)
      slow_since_ = pending_.front().at;
  } else if (pending_.empty() && now - progress_at_ >= slowness_lifetime) {
    slow_completions_ = 0;
  }
  now_ = now;
  while (!pending_.empty() && pending_.front().number <= completed)
    pending_.pop_front();
  if (submitted > (pending_.empty() ? completed : pending_.back().number))
    pending_.push_back({now, submitted});

  while (!peaks_.empty() && peaks_.back().lag <= lag())
    peaks_.pop_back();
  peaks_.push_back({now, lag()});
  if (now - peaks_.front().at > longest_window)
    peaks_.pop_front();
}

lag_tracker::duration lag_tracker::lag() const {
  return pending_.empty() ? duration{0} : now_ - pending_.front().at;
}

lag_tracker::duration lag_tracker::stalled_for() const {
  return std::min(lag(), now_ - progress_at_);
}

lag_tracker::duration lag_tracker::slow_for() const {
  return slow_completions_ >= 3 ? progress_at_ - slow_since_ : duration{0};
}

lag_tracker::duration lag_tracker::peak(duration window) const {
  const auto found = std::ranges::partition_point(
    peaks_, [&](const past_lag& each) { return now_ - each.at > window; });
  return found == peaks_.end() ? duration{0} : found->lag;
}

} // namespace troupe::raft
