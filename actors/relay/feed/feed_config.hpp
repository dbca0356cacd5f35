#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace troupe::relays {

/// The settings of a `feed`. Sizes are memory, overhead included. The feed holds about `ring_bytes
/// + max_catch_ups * catch_up_bytes + 2 * backlog_bytes`. Each of these buffers can exceed its size
/// by one upstream response, because a transaction is never split.
struct feed_config {
  /// The key prefixes to watch upstream. None, or an empty one: all keys.
  std::vector<std::string> prefixes = {};
  /// Recent events, for watches that start in the past or fall behind.
  std::size_t ring_bytes = std::size_t{64} << 20;
  /// Upstream streams that replay events older than the ring. At least 1.
  std::size_t max_catch_ups = 4;
  /// Each catch-up's part of their common cache, which also borrows what the ring does not use.
  std::size_t catch_up_bytes = std::size_t{16} << 20;
  /// What catch-ups may hold in upstream responses beyond the cache. If responses are large,
  /// fewer catch-ups run.
  std::size_t catch_up_response_bytes = std::size_t{64} << 20;
  /// Watches that wait for a catch-up. One more is canceled with "too many requests".
  std::size_t max_waiting_reads = 250'000;
  /// Events that the hub has not sent yet; also events that wait for the progress of another
  /// prefix. Upstream watches are paused beyond it.
  std::size_t backlog_bytes = std::size_t{16} << 20;
};

/// The problem of a feed that is starting.
inline constexpr char not_connected[] = "not connected to the upstream yet";

/// The state of a `feed`, for health checks and metrics.
struct feed_statistics {
  /// Why the feed is not following the upstream. Empty if it is.
  std::string problem = not_connected;
  /// All events up to this revision have been received. 0 until the feed is ready.
  std::int64_t revision = 0;
  /// The newest revision that the upstream is known to have.
  std::int64_t upstream_revision = 0;
  /// `upstream_revision - revision`.
  std::int64_t lag_revisions = 0;
  std::size_t ring_bytes = 0;
  /// The oldest start revision that the ring serves.
  std::int64_t ring_oldest_revision = 0;
  /// The number of prefixes after merging, which is the number of permanent upstream watches.
  std::size_t upstream_watches = 0;
  std::size_t catch_ups_running = 0;
  /// Watches that wait for events of a catch-up.
  std::size_t catch_ups_waiting = 0;
  std::size_t catch_up_bytes = 0;

  /// Counters.
  std::uint64_t events_received = 0;
  std::uint64_t catch_ups_started = 0;
  /// How often a permanent upstream watch was created again.
  std::uint64_t reconnects = 0;
  /// How often the upstream compacted events before the feed had received them.
  std::uint64_t compactions_missed = 0;
  /// How often the upstream turned out to be restored, or another cluster.
  std::uint64_t resets = 0;
};

} // namespace troupe::relays
