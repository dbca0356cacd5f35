#pragma once

#include "actors/raft/core/apply_pacer.hpp"
#include "actors/raft/core/output.hpp"
#include "actors/raft/core/progress.hpp"
#include "actors/raft/core/replica.hpp"

#include <cstdint>
#include <map>
#include <optional>

namespace troupe::raft {

/// The parts of a leader that a transfer works on. Valid for one step.
struct leader_view {
  /// Whether `id` is another voter that is connected, has responded recently and is not stopping.
  bool can_take_over(member_id id) const;
  /// Returns the voter with most of the log among those that can take over, a healthy one with a
  /// high priority if possible; 0 if there is none.
  member_id best_successor(bool must_be_healthy = false) const;

  replica& state;
  std::map<member_id, progress>& followers;
  const apply_pacer& pacer;
  /// In ticks, since the role began.
  std::uint64_t now;
};

/// Decides when a leader transfers leadership and to which member, and carries the transfer out
/// (thesis 3.10). At most one is active; the leader accepts no proposal meanwhile. Pure.
class leadership_transfer {
public:
  bool is_active() const {
    return active_.has_value();
  }

  /// Whether a member was asked to take over. It may do so at any later time in this term.
  bool has_yielded() const {
    return has_yielded_;
  }

  /// Starts a requested transfer, or adds the reply to `step`. Call `advance` next.
  /// @returns whether the target leads already or will be asked to.
  bool start(const leader_view& leader, const transfer_leadership& request, output& step);
  /// Starts a transfer away from a member that has no state. The next heartbeat advances it.
  void start_if_stateless(const leader_view& leader);
  void start_if_degraded(const leader_view& leader, output& step);
  /// Starts a transfer to a member with a higher priority. @pre the configuration may change now.
  void start_if_outranked(const leader_view& leader, output& step);
  void start_if_stopping(const leader_view& leader, output& step);

  /// Asks the target to campaign once it has the whole log. Replaces a target that is gone.
  void advance(const leader_view& leader, output& step);
  /// The same, even if the target was asked before: that message may be lost.
  void retry(const leader_view& leader, output& step);
  /// Fails a transfer that has taken an election timeout.
  void expire(const leader_view& leader, output& step);
  /// Ends the active transfer, if any, with this reply.
  void end(errc result, output& step);

private:
  /// The voters that may replace a lost target.
  enum class fallback : std::uint8_t { none, any, healthy };

  struct attempt {
    /// 0 if the leader started it by itself.
    std::uint64_t request = 0;
    member_id to;
    std::uint64_t since = 0;
    fallback alternatives = fallback::none;
    bool asked = false;
  };

  std::optional<attempt> active_;
  bool has_yielded_ = false;
  /// A stopping leader tries one transfer, and serves until its end if that fails.
  bool has_tried_for_stop_ = false;
};

} // namespace troupe::raft
