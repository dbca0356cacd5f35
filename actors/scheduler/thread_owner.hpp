#pragma once

#include "actors/scheduler/resume_one.hpp"
#include "actors/scheduler/run_queue.hpp"
#include "actors/scheduler/scheduler.hpp"

#include <caf/abstract_actor.hpp>
#include <caf/resumable.hpp>
#include <cstddef>

namespace troupe::inlining {

/// The class of a detached actor whose thread runs the actors that it wakes, if its own mailbox is
/// empty after the handler. Otherwise they go to the scheduler. If the actor is not detached, this
/// is the same as `Base`.
///
/// A handler must not block after it has sent to an actor that has opted in, unless it calls
/// `before_blocking` in between.
template <class Base>
class thread_owner : public Base {
public:
  using Base::Base;

  caf::resumable::resume_result resume(caf::execution_unit* context,
                                       std::size_t max_throughput) override {
    if (limits_ == nullptr || !this->getf(caf::abstract_actor::is_detached_flag))
      return Base::resume(context, max_throughput);
    run_queue woken{*context, thread_kind::general, *limits_};
    const auto direct = try_resume_one(*this, context);
    const auto result = direct ? *direct : Base::resume(context, 1);
    if (result == caf::resumable::awaiting_message)
      woken.run();
    return result;
  }

  /// Passes the actors that the current handler has woken to the scheduler.
  void before_blocking() {
    if (auto* woken = run_queue::current())
      woken->flush();
  }

private:
  const limits* limits_ = limits_of(this->home_system());
};

} // namespace troupe::inlining
