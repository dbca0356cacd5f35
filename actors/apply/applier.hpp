#pragma once

#include "actors/apply/apply_core.hpp"
#include "actors/apply/feature_tracker.hpp"
#include "actors/apply/lease_scanner.hpp"
#include "actors/apply/v2_feed.hpp"
#include "actors/lease/handles.hpp"
#include "actors/runtime/routing/answer_router.hpp"
#include "actors/storage/store_actor.hpp"
#include "actors/storage/store_keeper.hpp"
#include "actors/watch/events/publish.hpp"
#include "messages/clock.hpp"
#include "messages/type_ids.hpp"

#include <caf/stateful_actor.hpp>
#include <caf/typed_event_based_actor.hpp>
#include <memory>
#include <span>
#include <vector>

namespace troupe::apply {

using applied_sink = caf::typed_actor<caf::reacts_to<applied>>;
using publish_sink = caf::typed_actor<caf::reacts_to<watch::publish>>;
using compaction_sink = caf::typed_actor<caf::reacts_to<propose>>;

/// Introduces who wants to know how far the state has come.
struct follow_applied {
  applied_sink listener;
  /// Sends changes only once per tick, because each message may wake a thread.
  bool seldom = false;
};

using members_sink = caf::typed_actor<caf::reacts_to<members_applied>>;

/// Introduces who wants to know who the members are.
struct follow_members {
  members_sink listener;
};

using feature_sink = caf::typed_actor<caf::reacts_to<feature_status>>;

/// Subscribes an actor to the feature status: it gets the present one, then every change.
struct follow_features {
  feature_sink listener;
};

using auth_sink = caf::typed_actor<caf::reacts_to<auth_update>>;

/// Subscribes an actor to the auth state: it gets the present one, then every update.
struct follow_auth {
  auth_sink listener;
};

using lost_writes_sink = caf::typed_actor<caf::reacts_to<lost_writes>>;

/// Introduces the member, to which compactions are proposed, and the service, which proposes
/// lost writes again.
struct propose_to {
  compaction_sink member;
  lost_writes_sink service = {};
};

/// Introduces who is told of every change from now on, and at once of the state there is.
struct watched_by {
  publish_sink hub;
  /// The last entry that may have been applied before the start; changes up to it are no news (see
  /// service::catch_up).
  entry_id ready;
  /// The state is not ready either before the first publication of a member has recovered it.
  bool awaits_recovery = false;
};

/// Introduces the lease manager: it hears of every change of leases from now on, and at once how
/// far the state has come.
struct leases_managed_by {
  lease::manager_face manager;
};

/// Who compares the state with that of other members.
using mark_sink = caf::typed_actor<caf::reacts_to<state_mark>, caf::reacts_to<raft_status>>;

/// Introduces it: it hears of leadership from now on, and may ask for marks.
struct compared_by {
  mark_sink comparer;
};

/// From the applier to itself: send the next batch. It queues behind the `committed` messages that
/// are already in the mailbox, so their entries share one write.
struct send_batch {};

/// The apply loop: hands committed entries to the store actor, publishes the results, and answers
/// all writes. It never touches the store or the disk, so timeouts fire during a write stall.
using applier_actor = caf::typed_actor<
  // From the present role: committed, in the own durable log, each entry once and in order.
  caf::reacts_to<committed>,
  // From the store actor: the outcome of the batch in flight.
  caf::reacts_to<store_result>,
  // From the store keeper.
  caf::reacts_to<quota::scan_result>, caf::reacts_to<store_flushed>,
  // From the present role: refused before the log, so not executed.
  caf::reacts_to<propose_refused>,
  // From the service: who waits for which proposal.
  caf::reacts_to<await_applied>,
  // From the lease manager.
  caf::reacts_to<await_index>,
  // From member: leadership changed.
  caf::reacts_to<raft_status>,
  // Times out overdue calls, and polls the store if it is idle.
  caf::reacts_to<tick>, caf::reacts_to<follow_applied>, caf::reacts_to<follow_members>,
  caf::reacts_to<propose_to>, caf::reacts_to<watched_by>, caf::reacts_to<leases_managed_by>,
  caf::reacts_to<compared_by>, caf::reacts_to<follow_features>, caf::reacts_to<follow_auth>,
  caf::reacts_to<follow_v2>,
  // From the peer manager.
  caf::reacts_to<peer_features>,
  // From who compares states.
  caf::reacts_to<mark_wanted>, caf::reacts_to<service::edge_joined>, caf::reacts_to<send_batch>>;

struct applier_host {
  applier_host(apply_core core, store_actor store, store_keeper_actor keeper,
               std::shared_ptr<const clock> time);

  /// Sends the core's next batch, if any: at once, or by a `send_batch` behind the waiting mail.
  void schedule_batch();
  void carry_out(apply_output&& out);
  void repeat(lost_writes&& lost) const;
  /// Tells the hub, if there is one, what has changed since it was told last.
  void publish(std::vector<mvcc::event>&& events);
  void log_alarms();
  void start(applier_actor::pointer actor);
  /// Logs a membership change and sends the members to the listeners.
  void publish_members();
  /// Publishes a changed feature status, and proposes a higher level when it is due.
  void update_features(apply_output& out);
  void publish_features();
  void publish_auth(const auth_update& update);
  /// Tells the lease manager, if there is one, what concerns it.
  void tell_leases(std::span<const entry> committed);
  void tell_leases(lease_changes&& news);
  void tell_leases(const await_index& wanted);
  void tell_leases(const propose_refused& refused) const;
  void tell_leases(const raft_status& status);
  /// Tells the listeners if the state or what a crash keeps of it has moved.
  void report();
  /// Answers who wants a mark that is there by now.
  void tell_marks();

  /// The actor that owns this host; set by `start`.
  applier_actor::pointer self = nullptr;
  apply_core core;
  store_actor store;
  bool batch_scheduled = false;
  store_keeper_actor keeper;
  std::shared_ptr<const clock> time;
  service::answer_router edges;
  std::vector<applied_sink> listeners;
  std::vector<applied_sink> seldom_listeners;
  /// As last sent to `seldom_listeners` on a tick.
  applied seldom_progress;
  std::vector<members_sink> member_listeners;
  /// As last published.
  configuration members;
  feature_tracker features;
  /// As last published.
  feature_status features_published;
  std::vector<feature_sink> feature_listeners;
  std::vector<auth_sink> auth_listeners;
  v2_sink v2_listener;
  compaction_sink member;
  lost_writes_sink repeater;
  publish_sink hub;
  entry_id ready;
  bool awaits_recovery = false;
  /// The hub was told something at least.
  bool hub_knows = false;
  watched_state published;
  lease::manager_face leases;
  lease_scanner scanner;
  /// The end of the last `committed_changes` sent to the lease manager.
  entry_id leases_committed;
  /// What it has heard: how far the state has come, and who leads.
  entry_id leases_told;
  /// How far it wants to be told, whatever happens.
  log_index leases_await;
  raft_status leases_told_status;
  applied reported;
  mark_sink comparer;
  /// Asked for, and not applied yet. Whoever is so far behind that more are asked for is asked
  /// again when it has come nearer.
  std::vector<entry_id> marks_wanted;
  static constexpr std::size_t max_marks_wanted = 4;
};

struct applier_state {
  applier_state() = default;

  static inline const char* name = "applier";

  std::shared_ptr<applier_host> host;
};

applier_actor::behavior_type applier_behavior(applier_actor::stateful_pointer<applier_state> self,
                                              const std::shared_ptr<applier_host>& host);

} // namespace troupe::apply

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::apply::follow_applied)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::apply::follow_members)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::apply::follow_features)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::apply::follow_auth)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::apply::propose_to)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::apply::watched_by)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::apply::leases_managed_by)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::apply::compared_by)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::apply::send_batch)
