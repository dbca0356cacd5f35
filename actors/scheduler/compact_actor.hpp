#pragma once

#include "actors/scheduler/opt_in.hpp"

#include <caf/abstract_actor.hpp>
#include <caf/actor_cast.hpp>
#include <caf/actor_config.hpp>
#include <caf/actor_system.hpp>
#include <caf/intrusive/lifo_inbox.hpp>
#include <caf/mailbox_element.hpp>
#include <caf/make_actor.hpp>
#include <caf/resumable.hpp>
#include <caf/typed_actor.hpp>
#include <cstddef>
#include <memory>
#include <typeinfo>
#include <utility>

namespace troupe::watch {

/// A CAF actor for one-way messages, of which a node may have millions. It has an id, a mailbox and
/// typed handles, and runs on the scheduler or inline. It omits what makes an event-based actor ten
/// times as large: requests, links, monitors, priorities, timeouts, streams and a behavior stack. A
/// request fails with `sec::unexpected_message`, and a link or monitor breaks an invariant.
///
/// Its handlers must keep the promise of `inlining::set_class`. It ends by `quit`, an exit message
/// or an exception, or when its last handle is destroyed.
class compact_actor : public caf::abstract_actor,
                      public caf::resumable,
                      public inlining::inline_job {
public:
  explicit compact_actor(caf::actor_config& config);

  /// Ends the actor after the current handler. Only the actor itself may call this.
  void quit() {
    setf(is_shutting_down_flag);
  }

  /// Whether another message is waiting. Only the actor itself may call this.
  bool has_mail() const {
    return fetched_ != nullptr || !inbox_.empty();
  }

  template <class Handle>
  Handle handle() {
    return caf::actor_cast<Handle>(ctrl());
  }

  /// Returns null if `actor` is of another kind.
  static compact_actor* from(caf::abstract_actor* actor) {
    return actor->getf(is_compact_flag) ? static_cast<compact_actor*>(actor) : nullptr;
  }

  /// If the actor is idle, marks it as scheduled, adds a reference and returns true. The caller
  /// must then call `resume_with`. Together the two are a send that allocates nothing: later
  /// messages wait in the mailbox.
  bool try_claim();

  /// Like `resume` for one message, which is `content`.
  resume_result resume_with(const caf::type_erased_tuple& content);

  using caf::abstract_actor::enqueue;
  void enqueue(caf::mailbox_element_ptr message, caf::execution_unit* context) override;
  resume_result resume(caf::execution_unit* context, std::size_t max_messages) override;
  void on_destroy() override;
  void attach(caf::attachable_ptr) final;
  std::size_t detach(const caf::attachable::token&) final;
  void add_link(caf::abstract_actor*) final;
  void remove_link(caf::abstract_actor*) final {}
  bool add_backlink(caf::abstract_actor*) final;
  bool remove_backlink(caf::abstract_actor*) final;
  void intrusive_ptr_add_ref_impl() final;
  void intrusive_ptr_release_impl() final;

  bool may_run_inline() const override {
    return true;
  }

protected:
  /// Runs the handler for `content`. Returns false if there is none.
  virtual bool dispatch(const caf::type_erased_tuple& content) = 0;
  virtual void on_exit_request() = 0;
  virtual void on_failure(const caf::error& reason) = 0;
  virtual void destroy_state() = 0;

private:
  /// Unused by CAF 0.17.6 and by `inlining::actor_class`.
  static constexpr int is_compact_flag = 0x40000;

  struct inbox_policy {
    using mapped_type = caf::mailbox_element;
    using unique_pointer = caf::mailbox_element_ptr;
  };

  /// Returns the oldest message, or null.
  caf::mailbox_element_ptr next_message();
  /// Returns false if the message ends the actor.
  bool consume(const caf::type_erased_tuple& content);
  void terminate();

  /// Unbounded, like every mailbox: senders limit what they have in flight.
  caf::intrusive::lifo_inbox<inbox_policy> inbox_;
  /// Owns the list of messages that were taken from `inbox_`, oldest first.
  caf::mailbox_element* fetched_ = nullptr;
};

template <class Handle, class State>
class typed_compact_actor;

/// Implements a typed interface with a `State`, which is destroyed when the actor ends. It has:
/// - a constructor that takes the actor and the arguments of `spawn`, on the spawning thread;
/// - `on(const Message&)` for each message;
/// - `on_failure(reason)`, which is called when a handler has thrown;
/// - optionally `on_exit_request()`, which is called for an exit message other than `kill`.
template <class... Messages, class... Results, class State>
class typed_compact_actor<
  caf::typed_actor<caf::typed_mpi<caf::detail::type_list<Messages>, Results>...>, State>
  final : public compact_actor {
public:
  template <class... Arguments>
  explicit typed_compact_actor(caf::actor_config& config, Arguments&&... arguments)
      : compact_actor(config), state_(*this, std::forward<Arguments>(arguments)...) {
    register_at_system();
  }

  // NOLINTNEXTLINE(modernize-use-equals-default): a default would be deleted, because of the union.
  ~typed_compact_actor() override {}

  /// Returns the handle of a new actor, which first runs when it gets a message.
  template <class... Arguments>
  static auto spawn(caf::actor_system& system, Arguments&&... arguments) {
    caf::actor_config config;
    return caf::actor_cast<caf::typed_actor<caf::reacts_to<Messages>...>>(
      caf::make_actor<typed_compact_actor, caf::strong_actor_ptr>(
        system.next_actor_id(), system.node(), &system, config,
        std::forward<Arguments>(arguments)...));
  }

protected:
  bool dispatch(const caf::type_erased_tuple& content) override {
    // CAF's own types have a number instead.
    const auto* type = content.size() == 1 ? content.type(0).second : nullptr;
    return type != nullptr
           && ((*type == typeid(Messages) && (state_.on(content.get_as<Messages>(0)), true))
               || ...);
  }

  void on_exit_request() override {
    if constexpr (requires { state_.on_exit_request(); })
      state_.on_exit_request();
  }

  void on_failure(const caf::error& reason) override {
    state_.on_failure(reason);
  }

  void destroy_state() override {
    std::destroy_at(&state_);
  }

private:
  /// Lives until `destroy_state`, which `on_destroy` calls at the latest.
  union {
    State state_; // NOLINT(readability-identifier-naming): it is private
  };
};

} // namespace troupe::watch
