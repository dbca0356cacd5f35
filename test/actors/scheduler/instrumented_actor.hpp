// ThreadSanitizer does not see the atomics inside the installed CAF library, so it would report
// every message as a race. Under it, the tests' actors use CAF's mailbox through code that is
// compiled here. Nothing is annotated or suppressed: the sanitizer sees only synchronization that
// takes place.

#pragma once

#include <caf/all.hpp>
#include <caf/detail/private_thread.hpp>
#include <cstddef>
#include <utility>

namespace troupe::inlining::testing {

#ifdef __SANITIZE_THREAD__

/// Supports one-way messages of normal priority.
template <class Base>
class instrumented : public Base {
public:
  using Base::Base;
  using Base::enqueue;

  void enqueue(caf::mailbox_element_ptr message, caf::execution_unit* context) override {
    if (this->mailbox().push_back(std::move(message))
        != caf::intrusive::inbox_result::unblocked_reader)
      return;
    caf::intrusive_ptr_add_ref(this->ctrl());
    if constexpr (requires { this->backend(); })
      context = &this->backend();
    if (this->getf(caf::abstract_actor::is_detached_flag))
      this->private_thread_->resume();
    else if (context != nullptr)
      context->exec_later(this);
    else
      this->home_system().scheduler().enqueue(this);
  }

  caf::resumable::resume_result resume(caf::execution_unit* context, std::size_t limit) override {
    if (!this->activate(context))
      return caf::resumable::done;
    for (std::size_t handled = 0; handled < limit; ++handled) {
      const auto message = take_message();
      if (!message)
        break;
      if (this->reactivate(*message) == Base::activation_result::terminated)
        return caf::resumable::done;
    }
    return this->mailbox().try_block() ? caf::resumable::awaiting_message
                                       : caf::resumable::resume_later;
  }

  bool cleanup(caf::error&& reason, caf::execution_unit* context) override {
    if (!this->mailbox().closed())
      this->mailbox().close();
    while (this->get_normal_queue().take_front()) {
    }
    return Base::cleanup(std::move(reason), context);
  }

private:
  caf::mailbox_element_ptr take_message() {
    this->mailbox().fetch_more();
    return this->get_normal_queue().take_front();
  }
};

#else

template <class Base>
using instrumented = Base;

#endif

} // namespace troupe::inlining::testing
