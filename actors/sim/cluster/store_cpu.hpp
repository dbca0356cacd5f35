#pragma once

#include "actors/runtime/counters/counters.hpp"
#include "actors/sim/core/event_queue.hpp"
#include "messages/clock.hpp"

#include <cstdint>
#include <memory>
#include <utility>

namespace troupe::sim {

/// Models the CPU time of a member's store, from the operations that the store counts.
///
/// Virtual time does not pass within a step, so this is also the member's clock: while the store
/// executes a batch, it is ahead by the time of the operations so far.
class store_cpu final : public clock {
public:
  /// A range or a delete takes as long as this many puts.
  static constexpr std::int64_t puts_per_scan = 5;

  /// @param base outlives this clock.
  explicit store_cpu(const clock& base) : base_(base) {}

  time_point now() const override {
    return base_.now() + uncharged();
  }

  std::int64_t unix_seconds() const override {
    return base_.unix_seconds();
  }

  /// Call at each start of the member, with its new counters.
  void restart(std::shared_ptr<const metrics::node_counters> counters) {
    counters_ = std::move(counters);
    charged_ = 0;
    busy_until_ = {};
  }

  /// Call after each step of the store.
  void charge(sim_time at) {
    busy_until_ = at + uncharged();
    charged_ = work();
  }

  /// When the result of the store's last batch is due.
  sim_time busy_until() const {
    return busy_until_;
  }

  /// Change it only between steps.
  sim_time per_put{0};

private:
  /// In puts.
  std::int64_t work() const {
    const auto& done = counters_->apply;
    return static_cast<std::int64_t>(
      done.puts.value() + (puts_per_scan * (done.deletes.value() + done.ranges.value())));
  }

  sim_time uncharged() const {
    return counters_ ? per_put * (work() - charged_) : sim_time{0};
  }

  const clock& base_;
  std::shared_ptr<const metrics::node_counters> counters_;
  std::int64_t charged_ = 0;
  sim_time busy_until_{0};
};

} // namespace troupe::sim
