#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

/// How a member and a relay divide `--memory-budget-bytes`. docs/operate/sizing.md and
/// docs/develop/watchers.md say what happens when a share is full.
namespace troupe::memory_plan {

/// One use of memory, in 32nds of the budget.
struct share {
  unsigned member = 0;
  unsigned relay = 0;

  constexpr std::size_t of_member(std::uint64_t budget) const {
    return unit(budget) * member;
  }

  constexpr std::size_t of_relay(std::uint64_t budget) const {
    return unit(budget) * relay;
  }

  /// Two units hold at least one batch of watch events.
  static constexpr std::size_t unit(std::uint64_t budget) {
    return std::max<std::size_t>(budget / 32, std::size_t{512} << 10);
  }
};

/// RocksDB's block cache and memtables.
inline constexpr share engine{.member = 16};
/// The metadata of recently written keys.
inline constexpr share head_cache{.member = 3};
inline constexpr share range_cache{.member = 3, .relay = 4};
/// Responses and watch events that clients have not received: the `output_budget`.
inline constexpr share unsent_output{.member = 6, .relay = 6};
/// Events that have not been passed to their watchers. A relay has this much in each of two stages.
inline constexpr share pending_events{.member = 2, .relay = 1};
/// Events kept for watchers that catch up.
inline constexpr share history{.member = 2, .relay = 2};
/// A relay's newest events.
inline constexpr share event_ring{.relay = 4};
/// Upstream responses that catch-ups hold beyond their part of `history`.
inline constexpr share catch_up_responses{.relay = 4};
/// Reads that wait for a relay's range cache.
inline constexpr share waiting_cache_reads{.relay = 1};
/// Events that a relay has not applied to its range cache.
inline constexpr share cache_backlog{.relay = 1};
inline constexpr share forwarded_calls{.relay = 4};
/// The expected size of the responses to forwarded calls.
inline constexpr share forwarded_responses{.relay = 2};
inline constexpr share keep_alives{.relay = 2};
/// Requests that are being received, and as much again for those that are being executed. A member
/// has both in addition to its budget.
inline constexpr share requests{.member = 16, .relay = 4};

static_assert(engine.member + head_cache.member + range_cache.member + unsent_output.member
                + pending_events.member + history.member
              == 32);

/// One client I/O thread cannot keep more requests busy, whatever the budget.
inline constexpr std::size_t max_request_bytes_per_thread = std::size_t{256} << 20;

/// Returns one client I/O thread's part of `total`, the share of `requests`. The largest message
/// always fits, also as JSON.
constexpr std::size_t request_bytes_per_thread(std::size_t total, unsigned threads,
                                               std::size_t max_message_bytes) {
  return std::max(std::min(total / std::max(threads, 1U), max_request_bytes_per_thread),
                  2 * max_message_bytes);
}

/// Returns the size of RocksDB's memtables. Larger ones leave fewer L0 files to search and compact,
/// but a restart replays more, and they count against the quota uncompressed.
/// @param quota negative if there is none.
constexpr std::size_t memtable_bytes(std::uint64_t budget, std::int64_t quota) {
  const auto quota_bytes = quota < 0 ? SIZE_MAX : static_cast<std::size_t>(quota);
  return std::clamp(std::min(engine.of_member(budget) / 4, quota_bytes / 8), std::size_t{64} << 20,
                    std::size_t{256} << 20);
}

/// The budget that each client I/O thread needs, unless their number is set.
inline constexpr std::uint64_t member_budget_per_io_thread = std::uint64_t{256} << 20;
inline constexpr std::uint64_t relay_budget_per_io_thread = std::uint64_t{128} << 20;

/// The smallest budget of the program `troupe` as a member.
inline constexpr std::uint64_t min_member_budget = std::uint64_t{64} << 20;

/// A member needs three times its budget plus 256 MiB. The multiple covers the shares, `requests`,
/// and the copies of writes on their way to the store. The fixed part covers the program, the tail
/// of the Raft log, messages to peers and memory that the allocator has not returned.
inline constexpr std::uint64_t member_memory_per_budget = 3;
inline constexpr std::uint64_t member_fixed_memory = std::uint64_t{256} << 20;

/// Returns the largest budget with which a member fits into `limit`; it may be below the minimum.
constexpr std::uint64_t max_member_budget(std::uint64_t limit) {
  return (limit - std::min(limit, member_fixed_memory)) / member_memory_per_budget;
}

/// Returns `preferred`, lowered so that a member fits into `limit`, but at least the minimum.
constexpr std::uint64_t member_budget_within(std::uint64_t limit, std::uint64_t preferred) {
  return std::max(std::min(max_member_budget(limit), preferred), min_member_budget);
}

/// Connections and watches are outside the budget. Each may take half of the process's `memory`.
constexpr std::size_t max_connections(std::uint64_t memory) {
  return memory / 2 / (std::size_t{32} << 10);
}

constexpr std::int64_t max_watches(std::uint64_t memory) {
  return static_cast<std::int64_t>(memory / 2 / 512);
}

} // namespace troupe::memory_plan
