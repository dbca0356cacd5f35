#include "actors/relay/local_subscribers.hpp"

#include "actors/runtime/log/log.hpp"

#include <caf/send.hpp>
#include <exception>
#include <utility>

namespace troupe::relays {

local_subscribers::~local_subscribers() {
  for (const auto& [id, subscriber] : running_)
    caf::anon_send_exit(subscriber.actor, caf::exit_reason::user_shutdown);
}

void local_subscribers::add(std::uint64_t id, request wanted) {
  if (!source_) {
    waiting_.emplace(id, std::move(wanted));
    return;
  }
  auto context = std::make_shared<watch::subscriber_context>();
  context->hub = source_->hub;
  context->history = source_->history;
  context->calls = std::move(wanted.calls);
  running_[id] = {
    watch::spawn_subscriber(system_, context, std::move(wanted.interest), wanted.start_revision),
    context};
}

void local_subscribers::remove(std::uint64_t id) {
  waiting_.erase(id);
  if (const auto removed = running_.extract(id))
    caf::anon_send_exit(removed.mapped().actor, caf::exit_reason::user_shutdown);
}

void local_subscribers::start(const feed_actors& source) {
  source_ = source;
  for (auto& [id, wanted] : std::exchange(waiting_, {}))
    add(id, std::move(wanted));
}

void local_subscribers::reset() {
  source_.reset();
  for (const auto& [id, subscriber] : std::exchange(running_, {})) {
    const auto context = subscriber.context.lock();
    // The reason differs if the subscriber ends by itself first, and has then made its last call.
    if (context && context->calls.on_end)
      subscriber.actor->attach_functor([context](const caf::error& reason) {
        if (reason != caf::exit_reason::unreachable)
          return;
        try {
          context->calls.on_end({.error = errc::unhealthy});
        } catch (const std::exception& failure) {
          log::warn("a subscriber's callback threw an exception", {{"error", failure.what()}});
        }
      });
    caf::anon_send_exit(subscriber.actor, caf::exit_reason::unreachable);
  }
}

} // namespace troupe::relays
