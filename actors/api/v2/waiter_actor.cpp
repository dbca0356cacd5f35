#include "actors/api/v2/waiter_actor.hpp"

#include "actors/runtime/failure/failure.hpp"

#include <optional>
#include <utility>

namespace troupe::v2_http {

waiter_actor::behavior_type waiter_behavior(waiter_actor::stateful_pointer<waiter_state> self,
                                            const std::shared_ptr<waiter_host>& host) {
  self->set_exception_handler(failure_of);
  self->state.host = host;
  auto& core = host->core;
  const auto deliver = [self](std::optional<http_body_part> part) {
    if (!part)
      return;
    const auto& host = *self->state.host;
    const bool last = part->last;
    http_body_parts message;
    message.parts.push_back(std::move(*part));
    self->send(host.edge, std::move(message));
    if (last) {
      self->send(host.handler, waiter_done{host.number});
      self->quit();
    }
  };
  return {
    [deliver, &core](const wait_events& message) { deliver(core.on(message.events)); },
    [deliver, &core](start_wait message) { deliver(core.start(message.after_index)); },
    [deliver, &core](wait_writable) { deliver(core.on_writable()); },
  };
}

} // namespace troupe::v2_http
