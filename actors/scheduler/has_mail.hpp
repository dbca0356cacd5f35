#pragma once

#include <caf/scheduled_actor.hpp>

namespace troupe::inlining {

/// Whether a message waits behind the one that `self` is handling. If none does, a message to
/// itself would batch nothing. Only the actor itself may call this.
inline bool has_mail(caf::scheduled_actor& self) {
  return !self.mailbox().empty();
}

} // namespace troupe::inlining
