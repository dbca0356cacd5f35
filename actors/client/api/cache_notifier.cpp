#include "actors/client/api/cache_impl.hpp"

#include <caf/actor_system.hpp>
#include <caf/event_based_actor.hpp>
#include <caf/send.hpp>
#include <caf/stateful_actor.hpp>
#include <troupe/client_actor.hpp>

namespace troupe {

namespace {

using clients::cache_state;

/// The state of the actor that passes a cache's updates to one subscriber, each as a request.
class cache_notifier {
public:
  explicit cache_notifier(caf::event_based_actor* self) : self_{self} {}

  ~cache_notifier() {
    if (source)
      source->forget(cursor);
  }

  void send_next() {
    auto next = source->next(cursor);
    if (!next)
      return;
    if (const auto* reason = std::get_if<kv::error>(&*next))
      return finish(*reason);
    self_->request(subscriber, caf::infinite, std::get<kv::changes>(std::move(*next)))
      .then([this] { send_next(); },
            [this](const caf::error& failure) {
              finish(kv::error{kv::error_code::canceled, "the subscriber did not accept an update: "
                                                           + self_->system().render(failure)});
            });
  }

  std::shared_ptr<cache_state> source;
  cache_state::cursor cursor;
  caf::actor subscriber;

  static inline const char* name = "troupe.cache";

private:
  void finish(const kv::error& reason) {
    caf::anon_send(subscriber, kv::subscription_ended{cursor.id, reason});
    self_->quit();
  }

  caf::event_based_actor* self_;
};

caf::behavior notifier_behavior(caf::stateful_actor<cache_notifier>* self,
                                const std::shared_ptr<cache_state>& source,
                                const cache_state::cursor& start, const caf::actor& subscriber) {
  auto& state = self->state;
  state.source = source;
  state.subscriber = subscriber;
  state.cursor = start;
  state.cursor.wake = [handle = caf::actor{self}] { caf::anon_send(handle, caf::ok_atom::value); };
  self->monitor(subscriber);
  self->set_down_handler([self](const caf::down_msg&) { self->quit(); });
  state.send_next();
  return {[self](caf::ok_atom) { self->state.send_next(); }};
}

} // namespace

kv::subscription_id cache::notify(const caf::actor& subscriber) const {
  if (!subscriber || subscriber.node() != subscriber.home_system().node())
    throw kv::error{kv::error_code::invalid_argument,
                    "a cache notifies only actors of this process"};
  const kv::subscription_id id{clients::checked(impl_)->runtime->new_id().value};
  subscriber.home_system().spawn(notifier_behavior, impl_->state,
                                 cache_state::cursor{id, impl_->state->current()}, subscriber);
  return id;
}

} // namespace troupe
