#pragma once

#include "actors/edge/sockets/tls_handshakes.hpp"
#include "actors/net/tls/tls_context.hpp"

#include <caf/allowed_unsafe_message_type.hpp>
#include <caf/fwd.hpp>
#include <caf/typed_actor.hpp>
#include <cstddef>
#include <memory>
#include <vector>

namespace troupe {

struct check_certificates {};

struct run_next_step {};

/// Does the slow parts of TLS for one edge, so that they do not delay established connections.
using tls_worker = caf::typed_actor<
  // Queues the step, and sends it back after it has run. `tls_handshakes` bounds how many wait.
  caf::reacts_to<handshake_step>,
  // From itself, so that it sees all steps in its mailbox before it chooses one.
  caf::reacts_to<run_next_step>,
  // Reloads changed files and warns of certificates that expire soon.
  caf::reacts_to<check_certificates>>;

/// Starts `count` workers for `edge` in a `blocking_pool`. Each ends with its last handle.
std::vector<tls_worker> spawn_tls_workers(const caf::actor& edge, std::size_t count,
                                          const std::shared_ptr<tls::tls_context>& context);

} // namespace troupe

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::handshake_step)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::check_certificates)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::run_next_step)
