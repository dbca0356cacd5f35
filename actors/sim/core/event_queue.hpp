#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <utility>

namespace troupe::sim {

/// Time since a simulation began; no node's clock shows it.
using sim_time = std::chrono::nanoseconds;

/// What is to happen when; at one moment in the order it was asked for.
class event_queue {
public:
  void at(sim_time when, std::function<void()> what) {
    at(when, reserve_rank(), std::move(what));
  }

  /// Among simultaneous events, this one runs as if it had been added when `rank` was reserved.
  void at(sim_time when, std::uint64_t rank, std::function<void()> what) {
    events_.emplace(std::pair{when, rank}, std::move(what));
  }

  std::uint64_t reserve_rank() {
    return next_rank_++;
  }

  std::optional<sim_time> next() const {
    return events_.empty() ? std::nullopt : std::optional{events_.begin()->first.first};
  }

  /// Runs the first event that is due. @returns whether there was one.
  bool run_one(sim_time now) {
    if (events_.empty() || events_.begin()->first.first > now)
      return false;
    auto what = std::move(events_.begin()->second);
    events_.erase(events_.begin());
    what();
    return true;
  }

  void clear() {
    events_.clear();
  }

private:
  std::multimap<std::pair<sim_time, std::uint64_t>, std::function<void()>> events_;
  std::uint64_t next_rank_ = 0;
};

} // namespace troupe::sim
