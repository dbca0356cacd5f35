#pragma once

#include "actors/lease/handles.hpp"
#include "actors/lease/lease_calls.hpp"
#include "actors/lease/lease_core.hpp"
#include "actors/lease/renewal_checker.hpp"
#include "actors/runtime/routing/answer_router.hpp"
#include "messages/clock.hpp"
#include "messages/type_ids.hpp"
#include "storage/mvcc/store.hpp"

#include <caf/stateful_actor.hpp>
#include <caf/typed_event_based_actor.hpp>
#include <memory>
#include <optional>
#include <vector>

namespace troupe::lease {

/// To itself: leases have expired that may be proposed now.
struct expiries_due {};

/// Says when leases end, renews them, and answers what clients ask about them beside the log. Which
/// leases there are it hears from the applier; their ends it proposes to the log.
using lease_manager_actor = caf::typed_actor<
  // From the service: calls of the methods that the table of calls gives to leases.
  caf::reacts_to<call_batch>,
  // From the service: ends the calls that a sick member cannot serve.
  caf::reacts_to<member_health>,
  // From the applier (lease/handles.hpp).
  caf::reacts_to<committed_changes>, caf::reacts_to<lease_changes>, caf::reacts_to<propose_refused>,
  caf::reacts_to<raft_status>,
  // From other members, and from the leader role (raft/handles.hpp).
  caf::reacts_to<forward_lease>, caf::reacts_to<forward_lease_reply>,
  caf::reacts_to<read_index_reply>,
  // From `manager_peers::checker`.
  caf::reacts_to<renewal_check_reply>,
  // Looks after expiry and deadlines; ten times a second or so.
  caf::reacts_to<tick>,
  // Introduces an edge.
  caf::reacts_to<service::edge_joined>, caf::reacts_to<expiries_due>>;

struct manager_peers {
  caf::typed_actor<caf::reacts_to<propose>, caf::reacts_to<read_index_request>,
                   caf::reacts_to<lease_letter>>
    member;
  /// Adds the keys of leases to responses, and checks permissions to read them.
  caf::typed_actor<caf::reacts_to<read_batch>> reader;
  caf::typed_actor<caf::reacts_to<await_index>> applier;
  /// Checks permissions of renewals. A reader of single keys, so that they never wait for a list.
  renewal_checker checker;
};

struct lease_manager_host {
  /// @param core knows the leases of the store as it was opened.
  /// @param store tells the current revision, and nothing that takes time; outlives the actor.
  lease_manager_host(lease_core core, lease_identity identity, call_limits limits,
                     manager_peers peers, const mvcc::store& store,
                     std::shared_ptr<const clock> time);

  lease_manager_host(const lease_manager_host&) = delete;
  lease_manager_host& operator=(const lease_manager_host&) = delete;

  void on(const call_batch& batch);
  void on(const committed_changes& news);
  void on(const lease_changes& news);
  void on(const raft_status& status);
  void on(const forward_lease& letter);
  void on(const forward_lease_reply& letter);
  void on(const read_index_reply& reply);
  void on(const renewal_check_reply& reply);
  void on(const member_health& health);
  void on_tick();
  void on_expiries_due();

  lease_core core;
  lease_calls calls;
  manager_peers peers;
  const mvcc::store& store;
  std::shared_ptr<const clock> time;
  service::answer_router edges;
  raft_status raft;
  log_index applied;
  /// The applier tells when it has got there.
  log_index awaited;
  /// Leases have expired that may be proposed only then.
  std::optional<time_point> due;
  /// An `expiries_due` is on its way.
  bool timer_runs = false;
  /// The actor sends this after the step, so that it receives the reply.
  std::optional<renewal_check_request> to_check;
  /// Whether expiries get a `stamp`.
  bool stamps_expiries = false;

private:
  /// Logs leadership changes and failed revocations, and counts expired leases for `log_expired`.
  void log_step(const lease_output& decided, time_point now);
  void log_expired(time_point now);
  std::int64_t revision() const;
  /// Lets those who waited hear of what was decided, and sends everything on its way.
  void finish(lease_output&& decided, call_output&& out, time_point now);

  /// `core.leads()` as last logged.
  bool led_ = false;
  /// Expired leases that are not logged yet, and when the first of them was revoked.
  std::size_t expired_ = 0;
  time_point expired_since_;
};

struct lease_manager_state {
  lease_manager_state() = default;

  static inline const char* name = "lease_manager";

  std::shared_ptr<lease_manager_host> host;
};

lease_manager_actor::behavior_type
lease_manager_behavior(lease_manager_actor::stateful_pointer<lease_manager_state> self,
                       const std::shared_ptr<lease_manager_host>& host);

} // namespace troupe::lease

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::lease::expiries_due)
