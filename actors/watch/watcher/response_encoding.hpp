#pragma once

#include "actors/watch/event_batch.hpp"
#include "actors/watch/events/packed_interest.hpp"
#include "actors/watch/watcher/session_messages.hpp"
#include "messages/ids.hpp"
#include "messages/proto/rpc.pb.h"

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace troupe::watch {

/// Who answers, for the header of every `WatchResponse`.
struct response_identity {
  cluster_id cluster;
  member_id member;

  friend bool operator==(const response_identity&, const response_identity&) = default;
};

/// A response without events.
etcdserverpb::WatchResponse response_of(const response_identity& identity,
                                        const response_frame& frame);

/// The bytes of a response that come before those of its events; valid until the thread calls it
/// again.
std::string_view encode_frame(const response_identity& identity, const response_frame& frame);

/// Positions [first, last) in a `watch_events`; by default all of them.
struct event_span {
  std::size_t first = 0;
  std::size_t last = SIZE_MAX;
};

/// The events from position `first` on that go into one delivery: whole revisions of at most 64 KiB
/// together, or one larger revision. A large event thus needs no copy, and a slow stream can be
/// paused in the middle of a batch. @pre first < events.size().
event_span next_response(const watch_events& events, const packed_interest& interest,
                         std::size_t first);

/// Many clients read only the first event of a response. So, as in etcd, revisions are joined only
/// for a watch that is catching up.
enum class revision_grouping : std::uint8_t { joined, one_response_each };

/// Encodes the events in `span` as one `WatchResponse`, or as several (etcd-semantics 7.7) if it
/// has at least `fragment_bytes` and two events; 0: never. Watchers of the same events share the
/// bytes. Returns false if the interest filters out every event; else `to` has the pieces.
/// @pre with `one_response_each`, `span` comes from `next_response`.
bool encode_events(const watch_events& events, const packed_interest& interest,
                   const response_identity& identity, const response_frame& frame,
                   std::size_t fragment_bytes, watch_delivery& to, event_span span = {},
                   revision_grouping grouping = revision_grouping::joined);

} // namespace troupe::watch
