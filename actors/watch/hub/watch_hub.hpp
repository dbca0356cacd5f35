#pragma once

#include "actors/runtime/counters/meter.hpp"
#include "actors/watch/events/handles.hpp"
#include "actors/watch/hub/hub_core.hpp"
#include "actors/watch/hub/progress_followers.hpp"

#include <caf/stateful_actor.hpp>
#include <caf/typed_event_based_actor.hpp>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <unordered_map>
#include <vector>

namespace troupe::watch {

class slice_end;

struct hub_host {
  /// @param published the revision of the store when nothing is applied yet that will be published.
  hub_host(std::int64_t published, history_actor history, metrics::meter meter = {},
           hub_limits limits = {});

  void carry_out(hub_core<watcher_face>::output&& out, hub_actor::pointer self);
  void enroll(const register_watches& wanted);
  void enroll_early();

  hub_core<watcher_face> core;
  history_actor history;
  metrics::meter meter;
  /// In a relay: returns a revision that may not be published yet. Registrations begin after it,
  /// and the history must serve it. Runs on the hub's thread, and never decreases.
  std::function<std::int64_t()> acknowledged_revision;
  /// In a relay: takes each `requested` question for progress, and asks it again as `is_released`
  /// once the upstream's current revision is published. Runs on the hub's thread.
  std::function<void(const ask_progress&)> defer_progress;
  /// Until the applier has caught up: registrations wait, so that nobody takes for news what comes
  /// from before the start. Few: the service holds its clients back as long.
  bool caught_up = false;
  std::vector<register_watches> early;
  /// For each watcher dropped meanwhile, how many of `early` came before its last drop.
  std::unordered_map<caf::actor_id, std::size_t> dropped_early;
  /// Whoever waits for progress, in the order of the core's questions.
  std::deque<ask_progress> questions;
  progress_followers<caf::actor_addr> followers;
  /// What the watchers woken since the last tick hold on to while they run; null: none was woken.
  std::shared_ptr<slice_end> slice;

private:
  void answer(const ask_progress& question, std::int64_t sent, hub_actor::pointer self);
  void wake(const hub_core<watcher_face>::output& out, caf::execution_unit& where);
};

struct hub_state {
  hub_state() = default;

  static inline const char* name = "watch.hub";

  std::shared_ptr<hub_host> host;
};

/// The hub of all watches of this member (DESIGN 5, watch hand-over). It only computes: it shares
/// the scheduler with the watchers.
hub_actor::behavior_type hub_behavior(hub_actor::stateful_pointer<hub_state> self,
                                      const std::shared_ptr<hub_host>& host);

} // namespace troupe::watch
