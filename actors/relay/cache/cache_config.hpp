#pragma once

#include "actors/runtime/counters/counter.hpp"

#include <cstddef>
#include <memory>
#include <string>
#include <vector>

namespace troupe::relays {

/// The metrics of a relay's cache. Thread-safe.
struct cache_counters {
  metrics::counter hits;
  metrics::counter misses;
  metrics::counter checks;
  metrics::counter loads;
  metrics::counter overflows;
  metrics::gauge ranges;
  metrics::gauge bytes;
};

/// The settings of a relay's cache. Sizes are memory, overhead included.
struct cache_config {
  /// Those of the feed. Reads outside them are forwarded.
  std::vector<std::string> prefixes = {};
  /// Keys, values and their recent history.
  std::size_t max_bytes = std::size_t{32} << 20;
  /// Reads that wait. Further ones are forwarded.
  std::size_t max_waiting_bytes = std::size_t{8} << 20;
  /// Events in the cache's mailbox. Further ones are dropped, and the cache is emptied.
  std::size_t max_backlog_bytes = std::size_t{8} << 20;
  /// Responses that are not sent yet, also those on their way to an edge. Reads wait beyond it.
  std::size_t max_response_bytes = std::size_t{48} << 20;
  std::shared_ptr<cache_counters> counters = std::make_shared<cache_counters>();
};

} // namespace troupe::relays
