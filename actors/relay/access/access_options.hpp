#pragma once

#include "storage/mvcc/key_range.hpp"

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>

namespace troupe::relays {

/// Metrics of a relay's permission checks. Thread-safe.
struct access_counters {
  /// Upstream calls that were started.
  std::atomic<std::uint64_t> checks = 0;
  /// Calls that ended without a verdict.
  std::atomic<std::uint64_t> failed_checks = 0;
  /// Cached tokens. All anonymous callers count as one.
  std::atomic<std::uint64_t> tokens = 0;
};

/// The settings of `upstream_authority`.
struct access_options {
  /// Returns whether the relay serves a range. Empty: it serves all. Called on the loop.
  std::function<bool(const mvcc::key_range&)> serves = {};
  std::shared_ptr<access_counters> counters = std::make_shared<access_counters>();

  std::chrono::nanoseconds recheck_interval = std::chrono::seconds{5};
  /// A token's streams end when its last successful recheck began this long ago.
  std::chrono::nanoseconds max_unchecked = std::chrono::seconds{30};
  /// A stream ends when its new watches have waited this long for their first check.
  std::chrono::nanoseconds max_wait = std::chrono::seconds{10};
  /// The deadline of one upstream call.
  std::chrono::nanoseconds check_timeout = std::chrono::seconds{5};
  /// The delay after a call that ended without a verdict.
  std::chrono::nanoseconds retry_interval = std::chrono::milliseconds{500};

  /// Calls in flight for each of: rechecks, new ranges of verified tokens, and unverified tokens.
  /// Further checks wait.
  std::size_t max_checks_in_flight = 32;
  /// Tokens that wait for their first verdict. A stream with one more ends as overloaded.
  std::size_t max_unverified_tokens = 10'000;
  /// Logins of subscribers in flight. One more fails as overloaded.
  std::size_t max_logins = 256;
  /// Ranges in one call; the default of the cluster's --max-txn-ops.
  std::size_t max_batch_ranges = 128;
  /// Each denied range takes a call. A recheck that finds more ends the token's streams, so that
  /// the remaining ranges do not stay readable while they wait for their turn.
  std::size_t max_denials_per_round = 1'000;
  /// A token with this many separately checked ranges looks for a prefix that covers them.
  std::size_t widen_from_ranges = 32;
};

} // namespace troupe::relays
