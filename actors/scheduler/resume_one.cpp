#include "actors/scheduler/resume_one.hpp"

#include <caf/scheduled_actor.hpp>
#include <tuple>

namespace troupe::inlining {

std::optional<caf::resumable::resume_result> try_resume_one(caf::resumable& job,
                                                            caf::execution_unit* context) {
  if (job.subtype() != caf::resumable::scheduled_actor)
    return std::nullopt;
  auto& actor = static_cast<caf::scheduled_actor&>(job);
  auto& mailbox = actor.mailbox();
  auto& queue = std::get<caf::scheduled_actor::normal_queue_index>(mailbox.queue().queues());
  // An urgent message comes first. The cache holds messages that a behavior has skipped.
  if (!actor.getf(caf::abstract_actor::is_initialized_flag) || mailbox.closed()
      || mailbox.blocked())
    return std::nullopt;
  if (const auto* next = mailbox.peek();
      next == nullptr || next != queue.peek() || !queue.cache().empty())
    return std::nullopt;
  auto message = queue.take_front();
  const auto result = actor.activate(context, *message);
  if (result == caf::scheduled_actor::activation_result::terminated)
    return caf::resumable::done;
  if (result == caf::scheduled_actor::activation_result::skipped)
    queue.cache().push_back(message.release());
  // As in CAF, the message is destroyed before another thread can run the actor.
  message.reset();
  return mailbox.try_block() ? caf::resumable::awaiting_message : caf::resumable::resume_later;
}

} // namespace troupe::inlining
