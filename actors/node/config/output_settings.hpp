#pragma once

#include "actors/node/node_config.hpp"

#include <algorithm>
#include <cstddef>

namespace troupe {

/// The shares of `memory_budget_bytes` that hold output for clients. The store has the other 11/16.
struct output_shares {
  explicit output_shares(const node_config& config)
      : unsent_bytes(3 * sixteenth(config)), pending_event_bytes(sixteenth(config)),
        history_cache_bytes(sixteenth(config)) {}

  /// Limit of the `output_budget`.
  std::size_t unsent_bytes;
  /// Events that the watch hub has not yet passed to their watchers.
  std::size_t pending_event_bytes;
  /// Events cached for watchers that catch up.
  std::size_t history_cache_bytes;

private:
  /// At least the size of one batch of events.
  static std::size_t sixteenth(const node_config& config) {
    return std::max<std::size_t>(config.memory_budget_bytes / 16, std::size_t{1} << 20);
  }
};

} // namespace troupe
