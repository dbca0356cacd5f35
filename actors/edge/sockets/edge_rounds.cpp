#include "actors/edge/sockets/edge_rounds.hpp"

#include <caf/actor_cast.hpp>
#include <caf/actor_control_block.hpp>
#include <caf/io/abstract_broker.hpp>
#include <caf/io/network/multiplexer.hpp>
#include <caf/make_message.hpp>
#include <caf/message_id.hpp>
#include <utility>

namespace troupe {

// The multiplexer runs what is posted to it from within after all sockets of this round were read
// and what was asked of them is done. A message to ourselves might find us in the same round.
void edge_rounds::end_later() {
  if (std::exchange(open_, true))
    return;
  number_ += 1;
  broker_.backend().post([self = caf::actor_cast<caf::strong_actor_ptr>(&broker_)] {
    self->enqueue(nullptr, caf::make_message_id(), caf::make_message(end_of_round{}), nullptr);
  });
}

} // namespace troupe
