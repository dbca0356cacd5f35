#pragma once

#include "messages/type_ids.hpp"

#include <caf/actor_addr.hpp>
#include <caf/actor_cast.hpp>
#include <caf/allowed_unsafe_message_type.hpp>
#include <caf/stateful_actor.hpp>
#include <caf/typed_actor.hpp>
#include <caf/typed_event_based_actor.hpp>
#include <functional>
#include <mutex>
#include <string>
#include <vector>

namespace troupe {

/// From the node, before it ends its actors.
struct stand_down {};

/// Something below the actors failed for good: the store cannot write any more.
struct node_failed {
  std::string reason;
  /// `data_damaged`: what is in the store is damaged, and another member's state may take its
  /// place. `data_outdated`: the data directory is not to be used any more. `data_foreign`: nor is
  /// it, because its committed entries conflict with the leader's.
  errc error = errc::internal;
};

struct vital_actor {
  /// How the log calls it.
  std::string name;
  caf::strong_actor_ptr handle;
  /// It works on the state machine's store: damage that it meets is there, not in the log.
  bool uses_state = false;
};

/// Introduces who decides what becomes of a damaged state: says `node_failed` if there is no other.
struct damage_judge {
  caf::typed_actor<caf::reacts_to<state_damaged>> judge;
};

/// Whom the cluster may remove, and who is told of it.
struct removal_watch {
  member_id own;
  /// Called at most once.
  std::function<void()> on_removed;
};

/// Another member said that this one was removed.
struct member_removed {};

/// Watches the actors that a node cannot live without. If one of them ends by an error, all of them
/// end at once, so that nothing answers any more, and `on_fatal` is told why; it is told once.
using supervisor_actor = caf::typed_actor<
  // One more, once it exists: edges start last.
  caf::reacts_to<vital_actor>,
  // The same as if a vital actor had ended by it.
  caf::reacts_to<node_failed>, caf::reacts_to<damage_judge>,
  // Removed members, by the applied entries or by what another one says, are told of.
  caf::reacts_to<removal_watch>, caf::reacts_to<members_applied>, caf::reacts_to<member_removed>,
  // The node ends as it should: from now on nobody is told.
  caf::reacts_to<stand_down>>;

struct supervisor_state {
  supervisor_state() = default;

  static inline const char* name = "supervisor";

  /// Ends every vital actor and tells the reason, the first time it is called; unless the state is
  /// damaged, and somebody knows a way out.
  void fail(const node_failed& what);

  /// The same of the member's removal.
  void dismiss();

  std::vector<vital_actor> vital;
  std::function<void(const std::string&)> on_fatal;
  std::function<void(const node_failed&)> disown;
  removal_watch removal;
  damage_judge damage;
  bool told = false;
};

/// @param disown sees to it that data which turns out to be outdated is not used again; called
/// before `on_fatal`; may be null.
supervisor_actor::behavior_type
supervisor_behavior(supervisor_actor::stateful_pointer<supervisor_state> self,
                    const std::vector<vital_actor>& vital,
                    const std::function<void(const std::string&)>& on_fatal,
                    const std::function<void(const node_failed&)>& disown);

/// Passes failures on to a supervisor that may not exist yet. Callable from every thread.
class failure_relay {
public:
  void connect(const supervisor_actor& supervisor);
  void report(const std::string& reason, errc error = errc::internal);
  void report_removal();

private:
  std::mutex mutex_;
  supervisor_actor supervisor_;
  /// Came before the supervisor.
  node_failed early_;
  bool removed_early_ = false;
};

} // namespace troupe

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::stand_down)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::vital_actor)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::damage_judge)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::node_failed)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::removal_watch)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::member_removed)
