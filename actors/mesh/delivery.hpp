#pragma once

#include <atomic>
#include <caf/mailbox_element.hpp>
#include <caf/message.hpp>
#include <cstdint>
#include <functional>

namespace troupe::meshes {

/// Decides whether an actor begins a request in its mailbox, or the router withdraws it first.
/// Thread-safe.
class delivery {
public:
  delivery(caf::actor_id to, std::uint32_t frame_depth) : receiver{to}, depth{frame_depth} {}

  /// Each returns false if the other came first.
  bool begin();
  bool withdraw();

  bool has_begun() const {
    return state_ == state::begun;
  }

  const caf::actor_id receiver;
  const std::uint32_t depth;
  /// The actor has reached the request too late.
  std::atomic<bool> is_overdue = false;
  /// The actor has skipped the request, a reminder that it no longer has.
  std::atomic<bool> is_obsolete = false;
  /// It has a response that is not an error.
  std::atomic<bool> has_succeeded = false;

private:
  enum class state : std::uint8_t { queued, begun, withdrawn };

  bool decide(state wanted);

  std::atomic<state> state_ = state::queued;
};

/// Returns a message that an actor consumes without calling any of the user's handlers.
caf::message ignored_message();

/// Returns a message that calls `admit` in its actor, when that first reads it. If the result is
/// false, the actor reads an `ignored_message` instead.
caf::mailbox_element_ptr make_conditional(caf::strong_actor_ptr sender, caf::message_id id,
                                          caf::message content, std::function<bool()> admit);

} // namespace troupe::meshes
