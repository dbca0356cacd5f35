#include "actors/lab/core/node_runtime.hpp"

#include <caf/actor_clock.hpp>
#include <caf/actor_system.hpp>
#include <caf/behavior.hpp>
#include <caf/scheduled_actor.hpp>
#include <exception>
#include <utility>

namespace troupe::lab::detail {

namespace {

std::string text_of(const std::exception_ptr& thrown) {
  try {
    std::rethrow_exception(thrown);
  } catch (const std::exception& error) {
    return error.what();
  } catch (...) {
    return "not a std::exception";
  }
}

} // namespace

node_runtime::node_runtime(const definition& experiment, caf::actor_system& system, node_host& host,
                           runtime_settings settings)
    : experiment_{experiment}, system_{system}, host_{host}, settings_{std::move(settings)},
      generator_{settings_.seed},
      links_{system, host, settings_.id, static_cast<node_id>(experiment.nodes.size()),
             settings_.first_request} {}

caf::strong_actor_ptr node_runtime::start() {
  is_started_ = true;
  // The links open in `attach` too, because on a real network the actor may run before this
  // returns.
  auto actor = experiment_.at(settings_.id).type->spawn(system_, *this);
  links_.set_receiver(actor);
  return actor;
}

void node_runtime::stop() {
  is_started_ = false;
  links_.set_receiver(nullptr);
  self_ = nullptr;
  state_ = nullptr;
  timers_.clear();
  disk_cache.reset();
}

std::string node_runtime::describe_state() const {
  return state_ != nullptr ? experiment_.at(settings_.id).type->describe_state(state_) : "";
}

void node_runtime::report_exceptions_of(caf::scheduled_actor& actor) {
  actor.set_exception_handler([this](std::exception_ptr& thrown) -> caf::error {
    if (is_started_)
      host_.fail("unhandled exception: " + text_of(thrown));
    return caf::exit_reason::kill;
  });
}

bool node_runtime::attach(caf::scheduled_actor& self, const void* state) {
  if (!is_started_)
    return false;
  self_ = &self;
  state_ = state;
  links_.set_receiver(self.ctrl());
  report_exceptions_of(self);
  self.attach_functor([this, actor = &self](const caf::error& reason) {
    if (self_ != actor)
      return;
    self_ = nullptr;
    state_ = nullptr;
    if (reason && reason != caf::exit_reason::kill && reason != caf::exit_reason::user_shutdown)
      host_.fail("its actor ended with " + system_.render(reason)
                 + "; give every request an error handler");
  });
  return true;
}

node_id node_runtime::sender() const {
  const auto* element = self_ != nullptr ? self_->current_mailbox_element() : nullptr;
  return element != nullptr ? links_.node_of(element->sender) : 0;
}

void node_runtime::set_timer(const std::string& name, duration delay, bool repeats,
                             std::function<void()> callback) {
  if (self_ == nullptr)
    return;
  const auto number = timers_[name] = ++last_timer_;
  auto on_timeout = [this, name, delay, repeats, number,
                     callback = std::move(callback)](const caf::error&) {
    const auto found = timers_.find(name);
    if (found == timers_.end() || found->second != number)
      return;
    timers_.erase(found);
    if (repeats)
      set_timer(name, delay, true, callback);
    host_.record(sim::trace_event::type::timer, name);
    callback();
  };
  // The timeout of a request that is never sent runs code in the actor, whatever its interface.
  const auto id = self_->new_request_id(caf::message_priority::normal).response_id();
  self_->add_multiplexed_response_handler(id, caf::behavior{std::move(on_timeout)});
  auto& clock = system_.clock();
  clock.set_request_timeout(clock.now() + delay, self_, id);
}

void node_runtime::cancel_timer(const std::string& name) {
  timers_.erase(name);
}

} // namespace troupe::lab::detail
