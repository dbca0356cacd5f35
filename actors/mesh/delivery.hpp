#pragma once

#include <atomic>
#include <caf/mailbox_element.hpp>
#include <caf/message.hpp>
#include <cstdint>
#include <memory>
#include <utility>

namespace troupe::meshes {

/// Decides whether an actor begins a request in its mailbox, or the router withdraws it first.
/// Thread-safe.
class delivery {
public:
  /// `begin` sets the flag.
  explicit delivery(std::shared_ptr<std::atomic<bool>> has_progress)
      : has_progress_{std::move(has_progress)} {}

  /// Each returns false if the other came first.
  bool begin();
  bool withdraw();

  bool has_begun() const {
    return state_ == state::begun;
  }

private:
  enum class state : std::uint8_t { queued, begun, withdrawn };

  bool decide(state wanted);

  const std::shared_ptr<std::atomic<bool>> has_progress_;
  std::atomic<state> state_ = state::queued;
};

/// Returns a message that an actor consumes without calling any of the user's handlers.
caf::message ignored_message();

/// Returns a request that begins when its actor first reads it. If it has been withdrawn, the actor
/// reads an `ignored_message` instead.
caf::mailbox_element_ptr make_withdrawable(caf::strong_actor_ptr sender, caf::message_id id,
                                           caf::message content, std::shared_ptr<delivery> state);

} // namespace troupe::meshes
