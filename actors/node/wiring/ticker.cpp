#include "actors/node/wiring/ticker.hpp"

#include "actors/scheduler/opt_in.hpp"
#include "messages/clock.hpp"

#include <algorithm>

namespace troupe {

namespace {

struct running_plan : tick_plan {
  time_point due;
};

time_point next_wake_up(const std::vector<running_plan>& plans) {
  const auto shared = plans.front().due;
  auto result = shared;
  for (const auto& plan : plans)
    if (plan.due + plan.interval / 20 < shared)
      result = std::min(result, plan.due);
  return result;
}

} // namespace

ticker_actor::behavior_type ticker_behavior(ticker_actor::pointer self,
                                            const std::vector<tick_plan>& plans) {
  inlining::set_class(self, inlining::actor_class::client);
  // Not aligned to the clock: members on one host would tick together, and split their votes.
  const auto start = self->clock().now();
  std::vector<running_plan> running;
  running.reserve(plans.size());
  for (const auto& plan : plans)
    running.push_back({plan, start + plan.interval});
  self->scheduled_send(self, next_wake_up(running), tick{});
  return {
    [self, running](const tick&) mutable {
      const auto now = self->clock().now();
      for (auto& plan : running) {
        if (plan.due > now)
          continue;
        plan.due = now + plan.interval;
        for (const auto& sink : plan.sinks)
          self->send(sink, tick{});
      }
      self->scheduled_send(self, next_wake_up(running), tick{});
    },
  };
}

} // namespace troupe
