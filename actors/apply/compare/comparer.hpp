#pragma once

#include "actors/apply/applier.hpp"
#include "actors/apply/compare/comparison_core.hpp"
#include "actors/raft/handles.hpp"
#include "actors/read/reader.hpp"
#include "actors/runtime/counters/meter.hpp"
#include "messages/type_ids.hpp"

#include <caf/stateful_actor.hpp>
#include <caf/typed_event_based_actor.hpp>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace troupe::compare {

/// Compares the state of this member with that of the others, about once a second and without
/// reading any of it; see `comparison_core`. It also runs the scrub, and asks for another member's
/// state while this one's is damaged or quarantined. Gets a tick per second.
using comparer_actor = raft::comparer_handle::extend<
  // From the applier.
  caf::reacts_to<state_mark>, caf::reacts_to<raft_status>, caf::reacts_to<applied>,
  caf::reacts_to<members_applied>,
  // From whoever reads the state, or hears that it cannot be read.
  caf::reacts_to<state_damaged>, caf::reacts_to<tick>>;

/// Whom it asks for marks.
using mark_source = caf::typed_actor<caf::reacts_to<mark_wanted>>;

/// The outcome of a second of scrubbing.
struct scrub_step {
  bool store_is_damaged = false;
  /// All keys are to be compared with the state hash now.
  bool checks_keys = false;
};

struct comparer_host {
  comparison_core core;
  member_id self;
  mark_source applier;
  /// Member, which proposes alarms.
  apply::compaction_sink member;
  /// The state is of no use from here on: the node stops to serve from it, and gets another one.
  /// @param upto the last entry that this member has applied. @param members the configuration
  /// then. @throws storage_error if that cannot be noted.
  std::function<void(const std::string& why, entry_id upto, const members_applied& members,
                     bool may_reopen)>
    quarantine;
  /// Ends a quarantine, and restarts the node on its own state. @throws storage_error.
  std::function<void()> reopen;
  /// There are other members than before, or one has started again: a member that cannot read its
  /// state has to know. @throws storage_error.
  std::function<void(const members_applied& members)> note;
  /// What happened before is forgotten.
  std::function<void()> trust;
  /// The node ends.
  std::function<void(const std::string& why)> give_up;
  /// Set if this member waits for a state, which must be newer than this.
  std::optional<log_index> wants_state;
  /// See `snapshot::state_needed`.
  std::function<void(std::optional<log_index> behind, std::vector<member_id> sources)> need_state;
  /// Transfers the leadership to another member.
  std::function<void()> hand_over;
  /// Null for a store without files.
  std::function<scrub_step()> scrub;
  /// The last applied entry, and the configuration at that entry.
  entry_id applied;
  members_applied members;
  caf::typed_actor<caf::reacts_to<read::check_store>> reader;
  metrics::meter meter;
};

struct comparer_state {
  comparer_state() = default;

  static inline const char* name = "comparer";

  std::shared_ptr<comparer_host> host;
  raft::peer_table peers;
  member_id leader;
  /// While the store is damaged and still in use: the state to fetch must be newer than this.
  std::optional<log_index> repair_behind;
  bool has_handed_over = false;
};

comparer_actor::behavior_type
comparer_behavior(comparer_actor::stateful_pointer<comparer_state> self,
                  const std::shared_ptr<comparer_host>& host);

} // namespace troupe::compare
