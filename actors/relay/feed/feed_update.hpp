#pragma once

#include "storage/mvcc/event.hpp"

#include <cstdint>
#include <vector>

namespace troupe::relays {

/// Whether copies of keys can be kept up to date with a feed's events.
enum class feed_state : std::uint8_t {
  /// The feed has a problem, or cannot prove that its events are complete.
  unusable,
  /// An upstream watch is being created. This is the first state, and lasts 2 s at most.
  interrupted,
  following,
};

/// The next events of a feed, or its new state. It is `unusable` between two upstream histories.
struct feed_update {
  feed_state state = feed_state::unusable;
  std::uint64_t cluster = 0;
  /// The revision that the feed has reached.
  std::int64_t through = 0;
  std::vector<mvcc::event> events = {};
  /// Events up to `through` are missing.
  bool lost = false;
};

} // namespace troupe::relays
