#pragma once

#include "actors/api/service/service_core.hpp"
#include "actors/auth/password_worker.hpp"
#include "actors/runtime/counters/meter.hpp"
#include "actors/runtime/routing/answer_router.hpp"
#include "messages/clock.hpp"
#include "messages/type_ids.hpp"

#include <caf/stateful_actor.hpp>
#include <caf/typed_event_based_actor.hpp>
#include <functional>
#include <memory>
#include <optional>

namespace troupe::service {

/// Asks whether this member is ready for its clients: `service_core::is_ready`.
struct get_readiness {};

using health_listener = caf::typed_actor<caf::reacts_to<member_health>>;

/// Subscribes to the member's health: the current value, and then every change.
struct follow_health {
  health_listener listener;
};

using diagnostics_sink = caf::typed_actor<caf::reacts_to<diagnostics_call>>;

/// Names the actor that serves the Diagnostics RPCs. It must precede the first of them.
struct diagnose_by {
  diagnostics_sink sink;
};

/// Where every call of a client arrives, whatever edge it came through; simulated clients enter
/// here too.
using service_actor = caf::typed_actor<
  // From an edge: what its clients did.
  caf::reacts_to<call_batch>,
  // From the leader role: reads of that round may run at that index.
  caf::reacts_to<read_index_reply>,
  // From the applier: the state has come this far.
  caf::reacts_to<applied>,
  // From the applier: writes to propose again.
  caf::reacts_to<lost_writes>,
  // From member: leadership changed.
  caf::reacts_to<raft_status>,
  // From member: a transfer of leadership was begun, or why not.
  caf::reacts_to<transfer_reply>,
  // From the applier: who the members are.
  caf::reacts_to<members_applied>, caf::reacts_to<feature_status>,
  // From the applier: users, roles or tokens changed.
  caf::reacts_to<auth_update>,
  // From the health monitor, and from actors that end their watches by it.
  caf::reacts_to<member_health>, caf::reacts_to<follow_health>,
  // From the subscription port.
  caf::replies_to<identify_token>::with<caller>,
  // From the node; and from that actor, its responses.
  caf::reacts_to<diagnose_by>, caf::reacts_to<rpc_answers>,
  // Looks after deadlines.
  caf::reacts_to<tick>,
  // Introduces an edge.
  caf::reacts_to<edge_joined>,
  // From the program that runs the node.
  caf::replies_to<get_readiness>::with<bool>>;

/// What the service needs of member.
using proposal_sink = caf::typed_actor<caf::reacts_to<propose>, caf::reacts_to<read_index_request>,
                                       caf::reacts_to<transfer_leadership>>;

/// What it needs of the applier, which hears of leadership through it.
using await_sink = caf::typed_actor<caf::reacts_to<await_applied>, caf::reacts_to<raft_status>>;

/// Another service that takes whole calls: every event of them, in order, in batches. It answers
/// the edges itself.
using delegate_sink = caf::typed_actor<caf::reacts_to<call_batch>>;

/// The same, which ends its open calls when the member stops serving.
using stream_sink = delegate_sink::extend<caf::reacts_to<member_health>>;

/// The same, which also gets each change of the leader and of the auth state.
using watch_sink = stream_sink::extend<caf::reacts_to<raft_status>, caf::reacts_to<auth_update>>;

/// What it needs of a reader.
using read_sink = caf::typed_actor<caf::reacts_to<read_batch>, caf::reacts_to<read_stream_event>>;

/// What it needs of the store keeper, which answers the edges itself.
using keeper_sink = caf::typed_actor<caf::reacts_to<defragment>>;

struct service_peers {
  proposal_sink member;
  await_sink applier;
  /// One-key reads go here, in turn if there are several; never empty.
  std::vector<read_sink> point_readers;
  /// Reads of many keys and streams; always the same one, because it holds the streams' state.
  read_sink list_reader;
  /// Take the calls that `rpc_table` gives them.
  watch_sink watches;
  stream_sink leases;
  delegate_sink recipes;
  keeper_sink keeper;
  /// The idle ones; at first `service_limits::password_workers` of them.
  std::vector<auth::password_worker> password_workers;
  /// Tried first for a lone point read: `read_core::answer_from_memory`. May be null.
  std::function<std::optional<rpc_answer>(const read_call&, const raft_status&, time_point)>
    read_from_memory;
};

struct service_host {
  service_host(service_core core, service_peers peers, std::shared_ptr<const clock> time);

  void carry_out(service_output&& out, service_actor::pointer self);
  /// Sends a job to an idle worker, and its result to the core.
  void start(auth::password_job&& job, service_actor::pointer self);
  /// Counts what a step of the core has failed for want of a read index.
  void note_failed_reads(const service_output& out, errc reason, metrics::counter& in) const;

  service_core core;
  service_peers peers;
  std::shared_ptr<const clock> time;
  answer_router edges;
  diagnostics_sink diagnostics;
  std::vector<health_listener> health_listeners;
  std::size_t next_reader = 0;
  metrics::meter meter;
};

struct service_state {
  service_state() = default;

  static inline const char* name = "service";

  std::shared_ptr<service_host> host;
};

service_actor::behavior_type service_behavior(service_actor::stateful_pointer<service_state> self,
                                              const std::shared_ptr<service_host>& host);

} // namespace troupe::service

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::service::diagnose_by)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::service::follow_health)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::service::get_readiness)
