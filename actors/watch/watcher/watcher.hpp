#pragma once

#include "actors/runtime/counters/meter.hpp"
#include "actors/watch/cursor.hpp"
#include "actors/watch/events/handles.hpp"
#include "actors/watch/watcher/response_encoding.hpp"
#include "actors/watch/watcher/session_messages.hpp"

#include <caf/error.hpp>
#include <caf/ref_counted.hpp>
#include <caf/stateful_actor.hpp>
#include <caf/typed_event_based_actor.hpp>
#include <cstddef>
#include <cstdint>
#include <utility>

namespace troupe::watch {

/// From a watcher or a session that ends by an exception: the reason.
struct watch_failed {
  caf::error reason;
};

/// What a watcher needs of its session.
using delivery_sink = caf::typed_actor<caf::reacts_to<watch_deliveries>,
                                       caf::reacts_to<watch_notice>, caf::reacts_to<watch_failed>>;

/// One watch of a client: takes its events from the hub and the history, in order, and hands them
/// to its session as encoded answers.
using watcher_actor = watcher_face::extend<caf::reacts_to<watch_order>>;

/// What all watchers of one session share.
struct watcher_context {
  hub_actor hub;
  history_actor history;
  delivery_sink session;
  response_identity identity;
  /// A response of so many bytes is cut, if the watch wants fragments.
  std::size_t fragment_bytes = std::size_t{2} << 20;
  /// Of the parts that all watchers of the node read at a time: with many, each part is smaller.
  std::size_t total_history_bytes = std::size_t{32} << 20;
  metrics::meter meter;
};

/// Counts its references itself, so that a watcher needs only one pointer to it.
struct shared_watcher_context : caf::ref_counted, watcher_context {
  explicit shared_watcher_context(watcher_context shared) : watcher_context(std::move(shared)) {}
};

using watcher_context_ptr = caf::intrusive_ptr<shared_watcher_context>;

struct watcher_config {
  std::int64_t watch = 0;
  std::uint64_t epoch = 0;
  packed_interest interest;
  bool fragment = false;
  /// The session registers it with the hub; else it waits for an order to resume.
  bool registered = true;
  /// For `watch_delivery::slot`.
  std::uint32_t slot = 0;
};

/// Bounds the size of a watcher actor with its control block and state. A size class of jemalloc.
inline constexpr std::size_t max_watcher_bytes = 224;

/// Spawns a watcher, which is a `compact_actor`.
watcher_actor spawn_watcher(caf::actor_system& system, const watcher_context_ptr& context,
                            watcher_config config);

} // namespace troupe::watch

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::watch::watch_failed)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::watch::watch_order)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::watch::watch_deliveries)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::watch::watch_notice)
