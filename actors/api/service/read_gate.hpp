#pragma once

#include "actors/admission/fairness/round_pipeline.hpp"
#include "messages/service.hpp"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <set>
#include <vector>

namespace troupe::service {

/// A read on its way to a reader.
struct gated_read {
  read_call call;
  /// Touches one key at most.
  bool point = false;
  /// When it no longer waits here; the call's own deadline may be later.
  time_point patience = time_point::max();
  /// Whether `read_gate::forget` can find it. That costs an index entry, which plain reads avoid.
  bool cancellable = false;
  /// Goes to no reader: it ends the wait of a call in `waiting_calls`.
  bool is_barrier = false;
};

/// Holds reads until the state is new enough for them. A linearizable read waits for a read round
/// that started after it came (thesis 6.4, checklist 18), then until the round's index is applied;
/// a serializable one waits for neither. None runs before the member has caught up with what it was
/// before it started. All reads that arrive until `round_pipeline` allows another round share it.
class read_gate {
public:
  /// @param caught_up see catch_up: false holds all reads back.
  read_gate(log_index applied, bool caught_up) : applied_(applied), caught_up_(caught_up) {}

  void add_serializable(gated_read read);
  void add_linearizable(gated_read read);

  /// The next round to ask for, if reads wait for one and one may begin. Its number is never
  /// used again.
  std::optional<read_index_request> next_round(time_point now);

  /// Ignores responses to rounds that have ended (checklist 20).
  /// @returns the reads that fail with the response's error.
  std::vector<gated_read> on(const read_index_reply& reply, time_point now);

  void on_applied(log_index applied, bool caught_up) {
    applied_ = applied;
    caught_up_ = caught_up;
  }

  /// The reads that may run now, in the order they came.
  std::vector<gated_read> take_ready();

  struct expired_read {
    call_id call;
    errc reason;
  };

  /// Abandons all rounds if the oldest got no response for `retry_after`, so that `next_round` asks
  /// again. @returns the number of the oldest.
  std::optional<std::uint64_t> abandon_round(time_point now, std::chrono::nanoseconds retry_after);

  /// Drops the reads whose time is over.
  std::vector<expired_read> expire(time_point now);

  /// Cancels a cancellable read in logarithmic time. It never runs, but counts as waiting until its
  /// queue moves on or `expire` is called. @returns false if it does not wait here.
  bool forget(call_id call);

  std::size_t waiting() const {
    return waiting_;
  }

  /// Of the requests of all waiting reads.
  std::size_t waiting_bytes() const {
    return waiting_bytes_;
  }

private:
  struct confirmed_reads {
    log_index index;
    std::vector<gated_read> reads;
  };

  void drop_cancelled(std::vector<gated_read>& reads);
  void drop_expired(std::vector<gated_read>& reads, time_point now, errc reason,
                    std::vector<expired_read>& expired);

  log_index applied_;
  bool caught_up_;
  std::uint64_t last_round_ = 0;
  std::vector<gated_read> unconfirmed_;
  round_pipeline<std::vector<gated_read>> in_flight_;
  /// Rising by index.
  std::deque<confirmed_reads> confirmed_;
  void count_in(const gated_read& read);
  void count_out(const gated_read& read);

  /// The cancellable reads in here that have not been cancelled.
  std::set<call_id> cancellable_;
  /// Of all reads in here.
  std::size_t waiting_ = 0;
  std::size_t waiting_bytes_ = 0;
};

} // namespace troupe::service
