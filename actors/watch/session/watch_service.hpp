#pragma once

#include "actors/runtime/routing/answer_router.hpp"
#include "actors/watch/session/session.hpp"
#include "messages/clock.hpp"

#include <caf/stateful_actor.hpp>
#include <caf/typed_event_based_actor.hpp>
#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <random>
#include <vector>

namespace troupe::watch {

/// To itself: every session that had answers at this moment has handed them over.
struct flush_answers {};

/// Ends every stream with the error of `status`, whose `call` is ignored, and then the service.
struct end_service {
  rpc_answer status;
};

/// Ends the streams that other relays have opened, with UNAVAILABLE. They resume, and reload their
/// caches.
struct end_relay_streams {};

/// Takes the calls of `Watch`: one session each. All answers of sessions leave through it, so that
/// a thousand of them that answer at once wake an edge a few times and not a thousand.
using watch_service_actor = caf::typed_actor<
  // From the service: events of streams, in order per stream.
  caf::reacts_to<call_batch>,
  // From the service: another leader, or none; whether the member is cut off.
  caf::reacts_to<raft_status>,
  // From the service: wakes the sessions whose permissions have changed.
  caf::reacts_to<auth_update>,
  // From the service: ends all streams if the member is not serving.
  caf::reacts_to<member_health>,
  // From its sessions.
  caf::reacts_to<session_answers>, caf::reacts_to<watch_failed>,
  // From a relay whose upstream has another history.
  caf::reacts_to<end_service>,
  // From a relay that may miss events.
  caf::reacts_to<end_relay_streams>,
  // Introduces an edge.
  caf::reacts_to<service::edge_joined>,
  // Looks after the progress notifications, and streams without a leader.
  caf::reacts_to<tick>, caf::reacts_to<flush_answers>>;

struct watch_service_config {
  response_identity identity;
  session_limits limits;
  /// A response of so many bytes is cut, if the watch wants fragments.
  std::size_t fragment_bytes = std::size_t{2} << 20;
  /// At least 100 ms; each stream waits up to a tenth longer, by chance.
  std::chrono::nanoseconds progress_interval = std::chrono::minutes{10};
  /// Streams that ask for a leader end when there was none for this long: three election timeouts.
  std::chrono::nanoseconds leader_loss = std::chrono::seconds{3};
  std::uint64_t seed = 1;
  /// `call_id::edge` of the JSON gateway, if there is one.
  std::optional<std::uint32_t> gateway_edge = {};
};

struct watch_service_host {
  watch_service_config config;
  hub_actor hub;
  history_actor history;
  std::shared_ptr<const clock> time;
  metrics::meter meter;

  std::map<std::uint32_t, service::edge_face> edges;
  std::mt19937_64 chance;

  struct stream {
    session_actor session;
    std::multimap<time_point, call_id>::iterator timer;
    bool require_leader = false;
    /// See `call_metadata::moves_watches`.
    bool can_move = false;
    bool from_relay = false;
    /// The last sender of a message that was known by name; null if there was none.
    caller_ptr user = {};
    /// A message has come without credentials, or with an invalid token.
    bool anonymous = false;
  };

  std::map<call_id, stream> streams;
  /// When the next progress notification of each stream is due.
  std::multimap<time_point, call_id> timers;
  /// From the last `auth_update`; null before the first.
  auth::auth_state_ptr auth;
  /// No leader since then, if there is none.
  std::optional<time_point> leaderless_since;
  /// While the member is cut off: when the streams that can move are ended next.
  std::optional<time_point> next_move;

  struct outgoing {
    rpc_answers message;
    output_charges charges;
  };

  /// By edge, until the next `flush_answers`.
  std::map<std::uint32_t, outgoing> answers;
};

struct watch_service_state {
  watch_service_state() = default;

  static inline const char* name = "watch.service";

  std::shared_ptr<watch_service_host> host;
};

watch_service_actor::behavior_type
watch_service_behavior(watch_service_actor::stateful_pointer<watch_service_state> self,
                       const std::shared_ptr<watch_service_host>& host);

} // namespace troupe::watch

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::watch::end_relay_streams)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::watch::end_service)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::watch::flush_answers)
