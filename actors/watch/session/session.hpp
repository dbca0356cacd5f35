#pragma once

#include "actors/watch/session/session_core.hpp"
#include "actors/watch/watcher/watcher.hpp"

#include <caf/error.hpp>
#include <memory>
#include <vector>

namespace troupe::watch {

/// From session to the watch service, which sends the answers of all sessions on.
struct session_answers {
  call_id call;
  std::vector<rpc_answer> answers;
  /// The session has ended.
  bool over = false;
  std::shared_ptr<output_charges> charges;
};

/// From the watch service: the interval of progress notifications has passed.
struct progress_due {};

/// From the watch service: the permissions of the stream's user may have changed.
struct permissions_changed {};

/// To itself: everybody who had something to say at this moment has said it.
struct flush_session {};

/// To itself: see `check_budget_later`.
struct budget_check {};

/// One gRPC stream of watches; spawns its watchers and ends them.
using session_actor = delivery_sink::extend<
  caf::reacts_to<call_batch>, caf::reacts_to<watches_registered>, caf::reacts_to<watches_dropped>,
  caf::reacts_to<progress_point>, caf::reacts_to<progress_due>, caf::reacts_to<flush_session>,
  caf::reacts_to<budget_check>, caf::reacts_to<permissions_changed>, caf::reacts_to<access_update>>;

/// What a session needs of the watch service.
using session_keeper =
  caf::typed_actor<caf::reacts_to<session_answers>, caf::reacts_to<watch_failed>>;

struct session_config {
  call_id call;
  response_identity identity;
  session_limits limits;
  std::size_t fragment_bytes = std::size_t{2} << 20;
  hub_actor hub;
  history_actor history;
  session_keeper keeper;
  metrics::meter meter;
};

/// Spawns a session, which is a `compact_actor`. It lives until its stream ends or it gets an exit
/// message.
session_actor spawn_session(caf::actor_system& system, const session_config& config);

} // namespace troupe::watch

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::watch::session_answers)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::watch::progress_due)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::watch::permissions_changed)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::watch::flush_session)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::watch::budget_check)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::watch::access_update)
