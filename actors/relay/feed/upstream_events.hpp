#pragma once

#include "actors/client/transport/call_of.hpp"
#include "actors/watch/event_batch.hpp"
#include "storage/mvcc/key_range.hpp"

#include <cstddef>
#include <vector>

namespace troupe::relays {

/// Whole transactions in revision order, each event encoded with and without `prev_kv`.
using event_list = std::vector<watch::batch_event>;

/// What one upstream watch asks for.
struct upstream_range {
  mvcc::key_range keys;
  /// The next revision.
  std::int64_t first = 0;
  bool previous = true;
};

/// Converts a pair, and takes its key and value.
mvcc::key_value take_key_value(mvccpb::KeyValue& kv);

/// Converts the events of a response, and takes their keys and values.
event_list take_events(clients::wire::watch_response& response);

/// Sets each event's sub revision to its position within its transaction.
void number_events(event_list& events);

/// Returns the memory that an event occupies, including the allocator's overhead.
std::size_t footprint_of(const watch::batch_event& event);

} // namespace troupe::relays
