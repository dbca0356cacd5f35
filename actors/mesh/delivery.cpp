#include "actors/mesh/delivery.hpp"

#include <caf/system_messages.hpp>
#include <utility>

namespace troupe::meshes {

namespace {

/// CAF does not read the content of a message that it skips for an `await`, or returns to its
/// sender when the actor ends.
class withdrawable_element final : public caf::mailbox_element {
public:
  withdrawable_element(caf::strong_actor_ptr from, caf::message_id id, caf::message content,
                       std::shared_ptr<delivery> state)
      : mailbox_element{std::move(from), id, {}}, content_{std::move(content)},
        state_{std::move(state)} {}

  caf::type_erased_tuple& content() override {
    if (!state_->begin())
      mid = caf::make_message_id();
    return read();
  }

  const caf::type_erased_tuple& content() const override {
    return read();
  }

  caf::message move_content_to_message() override {
    return std::move(read());
  }

  caf::message copy_content_to_message() const override {
    return read();
  }

private:
  caf::message& read() const {
    if (!std::exchange(is_read_, true) && !state_->begin())
      content_ = ignored_message();
    return content_;
  }

  mutable caf::message content_;
  mutable bool is_read_ = false;
  std::shared_ptr<delivery> state_;
};

} // namespace

bool delivery::begin() {
  if (!has_progress_->load(std::memory_order_relaxed))
    *has_progress_ = true;
  return decide(state::begun);
}

bool delivery::withdraw() {
  return decide(state::withdrawn);
}

bool delivery::decide(state wanted) {
  auto found = state_.load();
  return (found == state::queued && state_.compare_exchange_strong(found, wanted))
         || found == wanted;
}

caf::message ignored_message() {
  // The ids of an actor's timeouts start at 1.
  return caf::make_message(caf::timeout_msg{caf::receive_atom_v, 0});
}

caf::mailbox_element_ptr make_withdrawable(caf::strong_actor_ptr sender, caf::message_id id,
                                           caf::message content, std::shared_ptr<delivery> state) {
  return caf::mailbox_element_ptr{
    new withdrawable_element{std::move(sender), id, std::move(content), std::move(state)}};
}

} // namespace troupe::meshes
