#pragma once

#include "actors/edge/sockets/tls_handshakes.hpp"
#include "actors/net/tls/tls_context.hpp"

#include <caf/allowed_unsafe_message_type.hpp>
#include <caf/fwd.hpp>
#include <caf/typed_actor.hpp>
#include <memory>

namespace troupe {

struct check_certificates {};

/// Does the slow parts of TLS for one edge, so that they do not delay established connections.
using tls_worker = caf::typed_actor<
  // Runs the step. `tls_handshakes` bounds how many are in the mailbox.
  caf::replies_to<handshake_step>::with<handshake_step>,
  // Reloads changed files and warns of certificates that expire soon.
  caf::reacts_to<check_certificates>>;

/// The worker reads files, so it must be the only scheduled actor of `system`, as in an edge's own
/// actor system. It ends with its last handle.
tls_worker spawn_tls_worker(caf::actor_system& system, std::shared_ptr<tls::tls_context> context);

} // namespace troupe

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::handshake_step)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::check_certificates)
