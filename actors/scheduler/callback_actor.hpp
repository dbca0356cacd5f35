#pragma once

#include <caf/actor_system.hpp>
#include <caf/mailbox_element.hpp>
#include <caf/make_actor.hpp>
#include <caf/monitorable_actor.hpp>
#include <utility>

namespace troupe {

/// An actor without a mailbox. It calls `handler(mailbox_element&, execution_unit*)` on the
/// sender's thread. The handler is destroyed with the last handle.
template <class Handler>
class callback_actor final : public caf::monitorable_actor {
public:
  callback_actor(caf::actor_config& config, Handler handler)
      : monitorable_actor{config}, handler_{std::move(handler)} {}

  void enqueue(caf::mailbox_element_ptr element, caf::execution_unit* unit) override {
    // Another system's scheduler must not run the actors that the handler wakes.
    handler_(*element, unit != nullptr && &unit->system() == &home_system() ? unit : nullptr);
  }

  const Handler& handler() const {
    return handler_;
  }

private:
  Handler handler_;
};

template <class Handler>
caf::strong_actor_ptr make_callback_actor(caf::actor_system& system, Handler handler) {
  caf::actor_config config;
  return caf::make_actor<callback_actor<Handler>, caf::strong_actor_ptr>(
    system.next_actor_id(), system.node(), &system, config, std::move(handler));
}

} // namespace troupe
