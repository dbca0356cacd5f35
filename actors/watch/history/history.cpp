#include "actors/watch/history/history.hpp"

#include "actors/runtime/failure/failure.hpp"

#include <caf/send.hpp>
#include <utility>

namespace troupe::watch {

history_service::behavior_type
history_behavior(history_service::stateful_pointer<history_state> self,
                 const std::shared_ptr<history_core>& core) {
  self->set_exception_handler(failure_of);
  self->state.core = core;
  return {
    [=](const read_history& asked) {
      if (self->state.queue.empty())
        self->send(self, tick{});
      self->state.queue.add(
        {asked.interest, {asked.first, asked.last, asked.max_bytes}, asked.encoded_only},
        [request = asked.request, to = asked.reply_to](history_core::part&& part) {
          caf::anon_send(
            to, history_part{request, std::move(part.events), part.last, part.error, part.floor});
        });
    },
    [=](const fill_previous& asked) {
      self->state.core->fill_previous(*asked.batch, asked.which);
      caf::anon_send(asked.reply_to, previous_filled{asked.request});
    },
    [=](const tick&) {
      self->state.queue.step(*self->state.core);
      if (!self->state.queue.empty())
        self->send(self, tick{});
    },
  };
}

} // namespace troupe::watch
