#include "actors/scheduler/compact_actor.hpp"

#include "actors/runtime/failure/failure.hpp"
#include "messages/ensure.hpp"

#include <caf/execution_unit.hpp>
#include <caf/exit_reason.hpp>
#include <caf/scheduler/abstract_coordinator.hpp>
#include <caf/sec.hpp>
#include <caf/system_messages.hpp>
#include <exception>

namespace troupe::watch {

compact_actor::compact_actor(caf::actor_config& config) : caf::abstract_actor(config) {
  setf(is_compact_flag);
  inbox_.try_block();
}

bool compact_actor::try_claim() {
  if (!inbox_.try_unblock())
    return false;
  intrusive_ptr_add_ref_impl();
  return true;
}

void compact_actor::enqueue(caf::mailbox_element_ptr message, caf::execution_unit* context) {
  if (message->mid.is_request()) {
    if (message->sender)
      message->sender->get()->eq_impl(message->mid.response_id(), ctrl(), context,
                                      caf::make_error(caf::sec::unexpected_message));
    return;
  }
  if (inbox_.push_front(std::move(message)) != caf::intrusive::inbox_result::unblocked_reader)
    return;
  intrusive_ptr_add_ref_impl(); // for the scheduler
  if (context != nullptr)
    context->exec_later(this);
  else
    home_system().scheduler().enqueue(this);
}

caf::resumable::resume_result compact_actor::resume(caf::execution_unit*,
                                                    std::size_t max_messages) {
  auto result = resume_later;
  // The mailbox of a scheduled actor is not empty.
  for (; max_messages > 0 && result == resume_later; --max_messages)
    result = resume_with(std::as_const(*next_message()).content());
  return result;
}

caf::resumable::resume_result compact_actor::resume_with(const caf::type_erased_tuple& content) {
  if (!consume(content)) {
    terminate();
    return done;
  }
  return fetched_ == nullptr && inbox_.try_block() ? awaiting_message : resume_later;
}

caf::mailbox_element_ptr compact_actor::next_message() {
  if (fetched_ == nullptr) {
    for (auto* newest = inbox_.take_head(); newest != nullptr;) {
      auto* older = static_cast<caf::mailbox_element*>(std::exchange(newest->next, fetched_));
      fetched_ = std::exchange(newest, older);
    }
  }
  caf::mailbox_element_ptr oldest{fetched_};
  if (oldest)
    fetched_ = static_cast<caf::mailbox_element*>(oldest->next);
  return oldest;
}

bool compact_actor::consume(const caf::type_erased_tuple& content) {
  try {
    if (dispatch(content))
      return !getf(is_shutting_down_flag);
    ensure(content.match_elements<caf::exit_msg>(), "an actor gets only messages of its interface");
    const auto& reason = content.get_as<caf::exit_msg>(0).reason;
    if (reason && reason != caf::exit_reason::kill)
      on_exit_request();
    return !reason;
  } catch (...) {
    auto thrown = std::current_exception();
    on_failure(failure_of(thrown));
    return false;
  }
}

void compact_actor::terminate() {
  setf(is_cleaned_up_flag);
  destroy_state();
  inbox_.close();
  while (fetched_ != nullptr)
    next_message();
  unregister_from_system();
}

void compact_actor::on_destroy() {
  if (!getf(is_cleaned_up_flag))
    terminate();
}

void compact_actor::attach(caf::attachable_ptr) {
  ensure(false, "a compact actor is not linked or monitored");
}

std::size_t compact_actor::detach(const caf::attachable::token&) {
  return 0;
}

void compact_actor::add_link(caf::abstract_actor*) {
  attach(nullptr);
}

bool compact_actor::add_backlink(caf::abstract_actor*) {
  attach(nullptr);
  return false;
}

bool compact_actor::remove_backlink(caf::abstract_actor*) {
  return false;
}

void compact_actor::intrusive_ptr_add_ref_impl() {
  caf::intrusive_ptr_add_ref(caf::actor_control_block::from(this));
}

void compact_actor::intrusive_ptr_release_impl() {
  caf::intrusive_ptr_release(caf::actor_control_block::from(this));
}

} // namespace troupe::watch
