#pragma once

#include "actors/admission/fairness/round_pipeline.hpp"
#include "messages/clock.hpp"
#include "messages/raft.hpp"

#include <chrono>
#include <cstdint>
#include <deque>
#include <optional>

namespace troupe::lease {

/// Says from when on the state holds everything that was committed when somebody asked: a read
/// round that began after the question has been answered, by whoever led then (thesis 6.4,
/// checklist 18), and its index is applied here. Who asks gets a ticket; tickets pass in their
/// order. All tickets issued until `round_pipeline` allows another round share it.
class read_barrier {
public:
  /// @param first_round the lowest number of a round.
  explicit read_barrier(std::uint64_t first_round) : next_round_(first_round) {}

  /// @returns the ticket; each is one more than the last.
  std::uint64_t enter() {
    return ++entered_;
  }

  /// The round to ask for, if somebody waits for one. Its number is never used again.
  std::optional<read_index_request> next_round(time_point now);

  /// Ignores responses to rounds that have ended (checklist 20). After a failure, no round begins
  /// before the next tick or `resume`.
  void on(const read_index_reply& reply, time_point now);

  void resume() {
    pausing_ = false;
  }

  void on_applied(log_index applied);

  /// Abandons all rounds if the oldest got no response for `retry_after`.
  void on_tick(time_point now, std::chrono::nanoseconds retry_after);

  /// All tickets up to this one have passed.
  std::uint64_t passed() const {
    return passed_;
  }

  /// Returns the last ticket whose round is confirmed with an index of at most `index`.
  std::uint64_t confirmed_upto(log_index index) const;

  /// The highest index that a confirmed ticket waits for, or 0.
  log_index wanted() const {
    return confirmed_.empty() ? log_index{} : confirmed_.back().index;
  }

private:
  struct confirmed {
    log_index index;
    std::uint64_t last_ticket = 0;
  };

  std::uint64_t entered_ = 0;
  /// Tickets that need no round any more.
  std::uint64_t covered_ = 0;
  std::uint64_t passed_ = 0;
  std::uint64_t next_round_;
  log_index applied_;
  /// The last ticket of each round.
  round_pipeline<std::uint64_t> in_flight_;
  /// A round has failed since the last tick.
  bool pausing_ = false;
  /// Strictly rising by index and ticket, so the number of unapplied entries bounds it.
  std::deque<confirmed> confirmed_;
};

} // namespace troupe::lease
