#pragma once

#include "actors/watch/history/history_block.hpp"
#include "messages/errc.hpp"

#include <cstddef>
#include <cstdint>

namespace troupe::relays {

/// A watcher's request for past events.
struct history_read {
  /// Increases in the order of arrival.
  std::uint64_t id = 0;
  /// The upstream watch that covers the interest: a position in `prefix_set::ranges`.
  std::size_t prefix = 0;
  watch::watch_interest interest;
  watch::history_window window;
};

/// The one response to a `history_read`. The fields are those of `watch::history_part`.
struct history_answer {
  std::uint64_t id = 0;
  watch::history_find found = {};
  errc error = errc::none;
  std::int64_t floor = 0;
};

/// Reads answered in one step. Live events are handled between steps.
inline constexpr std::size_t reads_per_step = 64;

} // namespace troupe::relays
