#include "actors/scheduler/timer_thread.hpp"

#include "actors/runtime/resources/thread_name.hpp"

#include <caf/actor_system.hpp>
#include <caf/scoped_execution_unit.hpp>
#include <utility>

namespace troupe::inlining {

void timer_thread::start(caf::actor_system& system, const limits& bounds) {
  thread_ = std::thread{[this, &system, bounds] {
    name_this_thread("troupe-timer");
    system.thread_started();
    run(system, bounds);
    system.thread_terminates();
  }};
}

void timer_thread::stop() {
  {
    const std::scoped_lock lock{mutex_};
    stopped_ = true;
  }
  changed_.notify_one();
  thread_.join();
}

std::size_t timer_thread::pending() const {
  const std::scoped_lock lock{mutex_};
  return schedule_.size();
}

std::uint64_t timer_thread::interruptions() const {
  const std::scoped_lock lock{mutex_};
  return interruptions_;
}

void timer_thread::run(caf::actor_system& system, const limits& bounds) {
  caf::scoped_execution_unit context{&system};
  run_queue woken{context, thread_kind::general, bounds};
  while (await_expiry()) {
    const auto time = now();
    while (const auto expired = take_expired(time))
      ship(*expired);
    woken.run();
    woken.renew();
  }
}

bool timer_thread::await_expiry() {
  std::unique_lock lock{mutex_};
  while (!stopped_) {
    const auto due = schedule_.empty() ? time_point::max() : schedule_.begin()->first;
    if (due <= now())
      return true;
    sleeps_until_ = due;
    changed_.wait_until(lock, due);
    sleeps_until_ = time_point::min();
  }
  return false;
}

std::unique_ptr<timer_thread::delayed_event> timer_thread::take_expired(time_point time) {
  const std::scoped_lock lock{mutex_};
  if (schedule_.empty() || schedule_.begin()->first > time)
    return nullptr;
  auto first = std::move(schedule_.begin()->second);
  schedule_.erase(schedule_.begin());
  if (first->backlink != actor_lookup_.end())
    actor_lookup_.erase(first->backlink);
  return first;
}

template <class Event, class... Arguments>
void timer_thread::add(time_point due, Arguments&&... arguments) {
  std::unique_lock lock{mutex_};
  new_schedule_entry<Event>(due, std::forward<Arguments>(arguments)...);
  if (due >= sleeps_until_)
    return;
  sleeps_until_ = time_point::min();
  ++interruptions_;
  notifiers_.unlock_and(lock, [this] { changed_.notify_one(); });
}

void timer_thread::set_ordinary_timeout(time_point due, caf::abstract_actor* self,
                                        caf::atom_value type, std::uint64_t id) {
  add<ordinary_timeout>(due, self->ctrl(), type, id);
}

void timer_thread::set_multi_timeout(time_point due, caf::abstract_actor* self,
                                     caf::atom_value type, std::uint64_t id) {
  add<multi_timeout>(due, self->ctrl(), type, id);
}

void timer_thread::set_request_timeout(time_point due, caf::abstract_actor* self,
                                       caf::message_id id) {
  add<request_timeout>(due, self->ctrl(), id);
}

void timer_thread::schedule_message(time_point due, caf::strong_actor_ptr receiver,
                                    caf::mailbox_element_ptr content) {
  add<actor_msg>(due, std::move(receiver), std::move(content));
}

void timer_thread::schedule_message(time_point due, caf::group target, caf::strong_actor_ptr sender,
                                    caf::message content) {
  add<group_msg>(due, std::move(target), std::move(sender), std::move(content));
}

void timer_thread::cancel_ordinary_timeout(caf::abstract_actor* self, caf::atom_value type) {
  const std::scoped_lock lock{mutex_};
  handle(ordinary_timeout_cancellation{self->id(), type});
}

void timer_thread::cancel_request_timeout(caf::abstract_actor* self, caf::message_id id) {
  const std::scoped_lock lock{mutex_};
  handle(request_timeout_cancellation{self->id(), id});
}

void timer_thread::cancel_timeouts(caf::abstract_actor* self) {
  const std::scoped_lock lock{mutex_};
  handle(timeouts_cancellation{self->id()});
}

void timer_thread::cancel_all() {
  while (take_expired(time_point::max())) {
  }
}

} // namespace troupe::inlining
