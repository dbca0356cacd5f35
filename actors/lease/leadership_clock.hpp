#pragma once

#include "messages/clock.hpp"
#include "messages/raft.hpp"

#include <chrono>
#include <optional>
#include <utility>

namespace troupe::lease {

/// A clock that runs only while this member knows a leader and has applied an entry of its term,
/// which approximates the time in which leases can be renewed. It starts at the epoch. Pure.
class leadership_clock {
public:
  struct observed_term {
    term_t term;
    /// The applied index when the clock first ran in this term.
    log_index start;
    /// How long it ran in this term.
    std::chrono::nanoseconds length{};
  };

  void update(const raft_status& status, entry_id applied, time_point now) {
    const auto before = std::exchange(reading_, read(now));
    if (current_)
      current_->length += reading_ - before;
    updated_ = now;
    running_ = status.leader != member_id{} && status.term == applied.term;
    if (running_ && (!current_ || current_->term != status.term))
      previous_ = std::exchange(current_, observed_term{status.term, applied.index});
  }

  time_point read(time_point now) const {
    return running_ ? reading_ + (now - updated_) : reading_;
  }

  /// Absent in the first term after this member's start.
  const std::optional<observed_term>& previous_term() const {
    return previous_;
  }

private:
  /// As of `updated_`.
  time_point reading_;
  time_point updated_;
  bool running_ = false;
  std::optional<observed_term> current_;
  std::optional<observed_term> previous_;
};

} // namespace troupe::lease
