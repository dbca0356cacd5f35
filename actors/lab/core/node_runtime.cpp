#include "actors/lab/core/node_runtime.hpp"

#include <caf/actor_clock.hpp>
#include <caf/actor_system.hpp>
#include <caf/behavior.hpp>
#include <caf/scheduled_actor.hpp>
#include <exception>
#include <utility>

namespace troupe::lab::detail {

namespace {

/// Ends an actor at once. An exit message would wait behind a response that the actor awaits.
void end_actor(caf::scheduled_actor& actor) {
  if (actor.getf(caf::abstract_actor::is_cleaned_up_flag))
    return;
  // Otherwise the scheduler would still run the function of an actor that was just spawned.
  actor.setf(caf::abstract_actor::is_initialized_flag);
  actor.context(actor.system().dummy_execution_unit());
  actor.quit(caf::exit_reason::kill);
  actor.finalize();
}

} // namespace

std::string exception_text(const std::exception_ptr& thrown) {
  try {
    std::rethrow_exception(thrown);
  } catch (const std::exception& error) {
    return error.what();
  } catch (...) {
    return "not a std::exception";
  }
}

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

void node_runtime::end_actors() {
  for (const auto& [id, weak] : std::exchange(actors_, {}))
    if (const auto actor = weak.lock())
      end_actor(static_cast<caf::scheduled_actor&>(*actor->get()));
  // The destructor of a state may have written to the disk.
  disk_cache.reset();
}

void node_runtime::before_step(caf::scheduled_actor& actor) {
  if (!is_started_)
    return end_actor(actor);
  running_ = &actor;
  if (!actors_.try_emplace(actor.id(), actor.ctrl()).second)
    return;
  supervise(actor);
  if (actors_.size() > 2 * actors_after_pruning_) {
    std::erase_if(actors_, [](const auto& entry) { return !entry.second.lock(); });
    actors_after_pruning_ = actors_.size();
  }
}

void node_runtime::supervise(caf::scheduled_actor& actor) {
  actor.set_exception_handler([this](std::exception_ptr& thrown) -> caf::error {
    host_.fail("unhandled exception: " + exception_text(thrown));
    return caf::exit_reason::kill;
  });
  actor.attach_functor([this](const caf::error& reason) {
    // An unreachable actor can end on any thread, and after this object.
    if (reason && reason != caf::exit_reason::kill && reason != caf::exit_reason::user_shutdown
        && reason != caf::exit_reason::unreachable)
      host_.fail("an actor ended with " + system_.render(reason)
                 + "; give every request an error handler");
  });
}

void node_runtime::attach(caf::scheduled_actor& self, const void* state) {
  self_ = &self;
  state_ = state;
  links_.set_receiver(self.ctrl());
  self.set_default_handler(
    [this](caf::scheduled_actor*, caf::message_view& unexpected) -> caf::result<caf::message> {
      host_.fail("its interface has no handler for "
                 + label_of(system_, packet_kind::message, unexpected.move_content_to_message()));
      return caf::sec::unexpected_message;
    });
  self.attach_functor([this, actor = &self] {
    if (self_ != actor)
      return;
    self_ = nullptr;
    state_ = nullptr;
  });
}

node_id node_runtime::sender() const {
  const auto* element = running_ != nullptr ? running_->current_mailbox_element() : nullptr;
  return element != nullptr ? links_.node_of(element->sender) : 0;
}

void node_runtime::set_timer(const std::string& name, duration delay, bool repeats,
                             std::function<void()> callback) {
  auto* actor = running_ != nullptr ? running_ : self_;
  // A response handler would keep an actor alive that has quit.
  if (actor == nullptr || actor->getf(caf::abstract_actor::is_shutting_down_flag))
    return;
  const auto number = timers_[name] = ++last_timer_;
  const auto* callback_type = &callback.target_type();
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
  const auto id = actor->new_request_id(caf::message_priority::normal).response_id();
  actor->add_multiplexed_response_handler(id, caf::behavior{std::move(on_timeout)});
  if (host_.take_timer(name, {actor->ctrl(), id, callback_type, repeats}))
    return;
  auto& clock = system_.clock();
  clock.set_request_timeout(clock.now() + delay, actor, id);
}

void node_runtime::cancel_timer(const std::string& name) {
  timers_.erase(name);
}

} // namespace troupe::lab::detail
