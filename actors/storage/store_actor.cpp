#include "actors/storage/store_actor.hpp"

#include "actors/runtime/failure/failure.hpp"
#include "actors/runtime/log/log.hpp"
#include "actors/runtime/resources/thread_name.hpp"
#include "actors/scheduler/run_queue.hpp"
#include "messages/bootstrap_record.hpp"
#include "storage/storage_error.hpp"

#include <caf/send.hpp>
#include <utility>

namespace troupe::apply {

namespace {

/// The applier publishes a larger batch on the scheduler, while this thread executes the next.
constexpr std::size_t max_inline_entries = 32;

void save_bootstrap_id(const store_host& host, const configuration& members) {
  const auto id = bootstrap_id_of(members);
  if (!id || !host.save_bootstrap_id)
    return;
  try {
    host.save_bootstrap_id(id);
  } catch (const storage::storage_error& failure) {
    log::warn("failed to save the bootstrap ID in the data directory", {{"error", failure.what()}});
  }
}

} // namespace

store_actor::behavior_type store_behavior(store_actor::stateful_pointer<store_actor_state> self,
                                          const std::shared_ptr<store_host>& host) {
  self->set_exception_handler(failure_of);
  name_own_thread(self, "troupe-store");
  self->state.host = host;
  save_bootstrap_id(*host, host->core.overview().members.now);
  return {
    [=](execute_batch& request) {
      auto result = self->state.host->core.execute(std::move(request.batch));
      if (result.is_abandoned)
        return self->state.host->make_void({*result.voided, self->state.host->restart});
      if (result.members)
        save_bootstrap_id(*self->state.host, result.members->now);
      if (result.voided)
        return self->state.host->make_void(
          {*result.voided, [to = request.reply_to, result] { caf::anon_send(to, result); }});
      const bool is_large = result.marks.size() > max_inline_entries;
      self->send(request.reply_to, std::move(result));
      if (auto* woken = inlining::run_queue::current(); woken != nullptr && is_large)
        woken->flush();
    },
  };
}

} // namespace troupe::apply
