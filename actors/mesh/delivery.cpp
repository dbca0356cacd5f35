#include "actors/mesh/delivery.hpp"

#include <caf/system_messages.hpp>
#include <utility>

namespace troupe::meshes {

namespace {

/// CAF does not read the content of a message that it skips for an `await`, or returns to its
/// sender when the actor ends.
class conditional_element final : public caf::mailbox_element {
public:
  conditional_element(caf::strong_actor_ptr from, caf::message_id id, caf::message content,
                      std::function<bool()> admit)
      : mailbox_element{std::move(from), id, {}}, content_{std::move(content)},
        admit_{std::move(admit)} {}

  caf::type_erased_tuple& content() override {
    read();
    if (is_ignored_)
      mid = caf::make_message_id();
    return content_;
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
    if (admit_ && !std::exchange(admit_, nullptr)()) {
      is_ignored_ = true;
      content_ = ignored_message();
    }
    return content_;
  }

  mutable caf::message content_;
  mutable bool is_ignored_ = false;
  mutable std::function<bool()> admit_;
};

} // namespace

bool delivery::begin() {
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

caf::mailbox_element_ptr make_conditional(caf::strong_actor_ptr sender, caf::message_id id,
                                          caf::message content, std::function<bool()> admit) {
  return caf::mailbox_element_ptr{
    new conditional_element{std::move(sender), id, std::move(content), std::move(admit)}};
}

} // namespace troupe::meshes
