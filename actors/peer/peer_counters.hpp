#pragma once

#include "actors/peer/status_exchange.hpp"
#include "actors/runtime/counters/counter.hpp"
#include "messages/ids.hpp"

#include <atomic>
#include <map>
#include <memory>
#include <mutex>

namespace troupe::peer {

/// 100 us to 3.3 s: etcd's buckets for the round trip between members.
using round_trip_histogram =
  metrics::histogram<metrics::doubling_bounds<100 * metrics::microsecond, 16>>;

/// 100 ms to 51 s: etcd's for a whole state on its way.
using snapshot_histogram =
  metrics::histogram<metrics::doubling_bounds<100 * metrics::millisecond, 10>>;

/// Of one other member. Any thread.
struct peer_figures {
  metrics::counter sent_bytes;
  metrics::counter received_bytes;
  /// Messages that were dropped because the link was not up, or too much was on its way.
  metrics::counter sent_failures;
  /// Messages that were dropped because nobody had said hello, or not the one they name.
  metrics::counter received_failures;
  metrics::counter disconnects;
  /// 1 while the link to it is up.
  metrics::gauge active;
  /// In the configuration in force, which may be uncommitted.
  std::atomic<bool> is_voter = false;
  /// See `observed_member`. Only the link writes these two.
  std::atomic<term_t> acknowledged_in;
  std::atomic<log_index> acknowledged;
  round_trip_histogram round_trip;
  // States that this member sends to it, and takes in from it. 1 while one is under way.
  metrics::gauge snapshot_sends;
  metrics::counter snapshot_send_success;
  metrics::counter snapshot_send_failures;
  snapshot_histogram snapshot_send_duration;
  metrics::gauge snapshot_receives;
  metrics::counter snapshot_receive_success;
  metrics::counter snapshot_receive_failures;
  snapshot_histogram snapshot_receive_duration;
  /// The shortest round trip of the recent pings; 0 before the first.
  metrics::gauge round_trip_us;
};

/// Of all other members that are or were configured since the start. Any thread.
class peer_counters {
public:
  std::shared_ptr<peer_figures> of(member_id member) {
    std::scoped_lock lock{mutex_};
    auto& figures = figures_[member];
    if (!figures)
      figures = std::make_shared<peer_figures>();
    return figures;
  }

  /// Null if there are none.
  std::shared_ptr<peer_figures> find(member_id member) const {
    std::scoped_lock lock{mutex_};
    const auto found = figures_.find(member);
    return found == figures_.end() ? nullptr : found->second;
  }

  std::map<member_id, std::shared_ptr<peer_figures>> all() const {
    std::scoped_lock lock{mutex_};
    return figures_;
  }

  void forget(member_id member) {
    status_.set_link(member, {});
    std::scoped_lock lock{mutex_};
    figures_.erase(member);
  }

  /// The figures that the peers report of themselves, on request.
  status_exchange& status() {
    return status_;
  }

private:
  mutable std::mutex mutex_;
  std::map<member_id, std::shared_ptr<peer_figures>> figures_;
  status_exchange status_;
};

} // namespace troupe::peer
