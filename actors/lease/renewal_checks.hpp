#pragma once

#include "actors/lease/lease_permissions.hpp"
#include "actors/lease/read_barrier.hpp"
#include "messages/rpc.hpp"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

namespace troupe::lease {

/// Holds renewals until a reader has checked their permissions, and releases those of each stream
/// in order. One request is in flight at a time, and streams take turns. The owner bounds the
/// number of renewals. Pure.
///
/// This member may not have applied a grant yet, so a denial is final only if it is repeated after
/// a read barrier. A permission is provisional until `renewal_check::final_at` is applied.
class renewal_checks {
public:
  /// Limits of one request. They bound the delay of the reader's other work and of other streams.
  static constexpr std::size_t max_per_request = 1024;
  static constexpr std::size_t max_per_stream = 64;

  struct result {
    call_id stream;
    renewal_check renewal;
    /// After a denial, the stream's later renewals are dropped.
    errc verdict = errc::none;
    /// The renewal stays queued and is checked again.
    bool provisional = false;
  };

  /// @param barrier outlives this object.
  explicit renewal_checks(read_barrier& barrier) : barrier_{barrier} {}

  void add(call_id stream, renewal_check renewal);

  /// Drops the stream's renewals.
  void forget(call_id stream);

  /// Returns the next request to send, unless one is in flight or no renewal is ready.
  std::optional<renewal_check_request> next_request(log_index applied);

  /// Repeats the provisional checks that wait for an index of at most `upto`.
  void resume(log_index upto);

  /// Returns the renewals that the reply decides.
  std::vector<result> on(const renewal_check_reply& reply);

private:
  enum class stage : std::uint8_t { ready, in_flight, at_barrier, deferred };

  struct queue {
    /// Never empty between calls.
    std::deque<renewal_check> renewals;
    stage at = stage::ready;
    /// The stream's key in `ready_`, `at_barrier_` or `deferred_`.
    std::uint64_t position = 0;
    /// The first renewal was denied once and has entered the barrier.
    bool retried = false;
    /// While the first renewal is provisional: how many renewals the current pass has checked.
    std::size_t passed = 0;
  };

  void make_ready(call_id stream, queue& waiting);

  read_barrier& barrier_;
  std::map<call_id, queue> queues_;
  /// By order of arrival.
  std::map<std::uint64_t, call_id> ready_;
  std::uint64_t arrivals_ = 0;
  /// By ticket.
  std::map<std::uint64_t, call_id> at_barrier_;
  /// Streams whose first renewal is provisional, by its `final_at`.
  std::set<std::pair<std::uint64_t, call_id>> deferred_;
  /// The applied index when the request in flight was made.
  log_index checked_at_;
  /// The stream of each renewal of the request in flight.
  std::vector<call_id> in_flight_;
};

} // namespace troupe::lease
