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

compact_actor::compact_actor(caf::actor_config& config) : caf::monitorable_actor(config) {
  setf(is_compact_flag);
  inbox_.try_block();
}

compact_actor* compact_actor::try_claim(caf::abstract_actor* actor) {
  auto* result = actor->getf(is_compact_flag) ? static_cast<compact_actor*>(actor) : nullptr;
  if (result == nullptr || !result->inbox_.try_unblock())
    return nullptr;
  result->intrusive_ptr_add_ref_impl();
  return result;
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

caf::resumable::resume_result compact_actor::resume(caf::execution_unit* context,
                                                    std::size_t max_messages) {
  auto result = resume_later;
  // The mailbox of a scheduled actor is not empty.
  for (; max_messages > 0 && result == resume_later; --max_messages)
    result = resume_with(std::as_const(*next_message()).content(), context);
  return result;
}

caf::resumable::resume_result compact_actor::resume_with(const caf::type_erased_tuple& content,
                                                         caf::execution_unit* context) {
  if (auto reason = consume(content)) {
    terminate(std::move(*reason), context);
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

std::optional<caf::error> compact_actor::consume(const caf::type_erased_tuple& content) {
  try {
    if (dispatch(content))
      return getf(is_shutting_down_flag) ? std::optional{caf::error{}} : std::nullopt;
    ensure(content.match_elements<caf::exit_msg>(), "an actor gets only messages of its interface");
    const auto& reason = content.get_as<caf::exit_msg>(0).reason;
    if (!reason)
      return std::nullopt; // a linked actor has ended normally
    if (reason != caf::exit_reason::kill)
      on_exit_request();
    return reason;
  } catch (...) {
    auto thrown = std::current_exception();
    auto reason = failure_of(thrown);
    on_failure(reason);
    return reason;
  }
}

void compact_actor::terminate(caf::error reason, caf::execution_unit* context) {
  destroy_state();
  inbox_.close();
  while (fetched_ != nullptr)
    next_message();
  cleanup(std::move(reason), context);
  unregister_from_system();
}

void compact_actor::on_destroy() {
  if (!getf(is_cleaned_up_flag))
    terminate(caf::exit_reason::unreachable, nullptr);
}

void compact_actor::intrusive_ptr_add_ref_impl() {
  caf::intrusive_ptr_add_ref(caf::actor_control_block::from(this));
}

void compact_actor::intrusive_ptr_release_impl() {
  caf::intrusive_ptr_release(caf::actor_control_block::from(this));
}

} // namespace troupe::watch
