#pragma once

#include <caf/mailbox_element.hpp>
#include <caf/message.hpp>
#include <utility>

namespace troupe {

/// An anonymous message that keeps `Held` alive until the receiver has handled or dropped it.
template <class Held>
class holding_message final : public caf::mailbox_element {
public:
  static caf::mailbox_element_ptr make(caf::message content, Held held) {
    return caf::mailbox_element_ptr{new holding_message{std::move(content), std::move(held)}};
  }

  caf::type_erased_tuple& content() override {
    return message_.content();
  }

  const caf::type_erased_tuple& content() const override {
    return message_.content();
  }

  caf::message move_content_to_message() override {
    return std::move(message_);
  }

  caf::message copy_content_to_message() const override {
    return message_;
  }

private:
  holding_message(caf::message content, Held held)
      : caf::mailbox_element(nullptr, caf::make_message_id(), {}), message_(std::move(content)),
        held_(std::move(held)) {}

  caf::message message_;
  Held held_;
};

} // namespace troupe
