#pragma once

#include "actors/admission/output_budget.hpp"
#include "actors/runtime/load/load_tracker.hpp"
#include "actors/watch/cursor.hpp"
#include "actors/watch/events/handles.hpp"
#include "actors/watch/remote/remote_flow.hpp"
#include "actors/watch/remote_handles.hpp"
#include "actors/watch/watch_authority.hpp"
#include "messages/rpc.hpp"
#include "storage/auth/shared_auth_state.hpp"

#include <atomic>
#include <caf/stateful_actor.hpp>
#include <caf/typed_event_based_actor.hpp>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

namespace troupe::watch {

/// From a remote watcher to itself: its progress interval has passed.
struct progress_timeout {};

/// The watch behind one remote subscription. While its subscriber has no room it holds no events:
/// the hub forgets it, and it reads on from the history when there is room again. Ends by an exit
/// message, with the face, or after a parcel that says so.
using remote_watcher_actor = watcher_face::extend<caf::reacts_to<credit_v1>,
                                                  // From itself: check the output budget.
                                                  caf::reacts_to<tick>,
                                                  // From itself.
                                                  caf::reacts_to<progress_timeout>,
                                                  // From the hub.
                                                  caf::reacts_to<progress_point>>;

/// What the watchers of a node share.
struct remote_context {
  hub_actor hub;
  history_actor history;
  flow_limits flow;
  /// What may be under way to all subscribers together: each has an equal share of it as its
  /// window, but at least `least_window_bytes` and at most the window of `flow`.
  std::size_t total_bytes = std::size_t{256} << 20;
  std::size_t least_window_bytes = std::size_t{64} << 10;
  /// Subscriptions that there are; kept by the face.
  std::shared_ptr<std::atomic<std::size_t>> subscriptions =
    std::make_shared<std::atomic<std::size_t>>(0);
  /// Of live events while it reads the history.
  cursor_limits kept{.kept_bytes = std::size_t{256} << 10};
  /// Of one part of the history.
  std::size_t history_bytes = std::size_t{256} << 10;
  /// Unacknowledged messages are charged to it.
  std::shared_ptr<output_budget> budget = std::make_shared<output_budget>();
  /// Budget checks, 100 ms apart, without a credit after which a shortage ends the subscription.
  unsigned max_stalled_checks = 50;
  /// Decides who may subscribe to what.
  std::shared_ptr<const auth::shared_auth_state> auth = std::make_shared<auth::shared_auth_state>();
  /// If set, it checks credentials and permissions in place of the authenticator and `auth`.
  std::shared_ptr<watch_authority> authority = {};
  /// Counts the events that are sent. May be null.
  std::shared_ptr<metrics::load_tracker> load = {};
  /// Further subscriptions end with `loss::too_many`.
  std::size_t max_subscriptions = 10'000;

  /// Charges `shared` from now on and scales the windows to it.
  void use_budget(std::shared_ptr<output_budget> shared);
};

struct remote_watcher_state {
  remote_watcher_state() = default;

  static inline const char* name = "watch.remote_watcher";

  std::shared_ptr<const remote_context> context;
  parcel_sink face;
  std::uint64_t number = 0;
  watch_interest interest;
  /// The subscriber, as the load report shows it.
  call_metadata client{.remote = "subscription port"};
  cursor position;
  std::optional<remote_flow> flow;
  bool started = false;
  /// The subscriber has no room for what comes from this revision on.
  std::optional<std::int64_t> stalled_at;
  /// For the bytes in flight.
  output_charge charge;
  /// Size of the transaction at `stalled_at`, if the budget had no room for it; else 0.
  std::size_t wanted_bytes = 0;
  bool check_scheduled = false;
  /// Budget checks since the last credit.
  unsigned stalled_checks = 0;
  shortage_monitor shortages;
  std::chrono::milliseconds progress_interval{0};
  /// No changes were sent in the current progress interval.
  bool idle = true;
};

struct remote_watcher_config {
  parcel_sink face;
  std::uint64_t number = 0;
  watch_interest interest;
  std::int64_t start_revision = 0;
  /// 0: no progress messages.
  std::chrono::milliseconds progress_interval{0};
  std::string user = {};
};

remote_watcher_actor spawn_remote_watcher(caf::actor_system& system,
                                          std::shared_ptr<const remote_context> context,
                                          remote_watcher_config config);

} // namespace troupe::watch

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::watch::progress_timeout)
