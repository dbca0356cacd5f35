#pragma once

#include "messages/ids.hpp"

#include <algorithm>
#include <cstdint>
#include <map>

namespace troupe::raft {

/// Decides how long a member with a higher priority must be caught up and healthy before this one
/// transfers leadership to it. The time doubles with each transfer that does not last. Pure; all
/// times are in ticks.
class transfer_backoff {
public:
  explicit transfer_backoff(std::uint64_t first_wait) : first_wait_(first_wait) {}

  /// @param other_leader the leader, if that is another member; else 0.
  void on_tick(member_id other_leader) {
    constexpr unsigned lasting_waits = 6;
    ++now_;
    const bool is_led = other_leader != member_id{};
    tenure_ = is_led && other_leader == last_leader_ ? tenure_ + 1 : 0;
    last_leader_ = is_led ? other_leader : last_leader_;
    std::erase_if(transfers_, [&](const auto& each) {
      return now_ - each.second.last_at >= 2 * (first_wait_ << max_doublings)
             || (each.first == other_leader && tenure_ >= lasting_waits * first_wait_);
    });
  }

  void on_transfer(member_id to) {
    transfers_[to] = {.count = transfers_[to].count + 1, .last_at = now_};
  }

  /// @param is_urgent this leader has priority 0. It waits only for members that have just failed
  /// to keep the leadership.
  std::uint64_t wait_for(member_id to, bool is_urgent) const {
    if (const auto found = transfers_.find(to); found != transfers_.end())
      return first_wait_ << std::min(found->second.count, max_doublings);
    return is_urgent && to != last_leader_ ? 1 : first_wait_;
  }

private:
  static constexpr unsigned max_doublings = 5;

  struct recent_transfers {
    unsigned count = 0;
    std::uint64_t last_at = 0;
  };

  std::uint64_t first_wait_;
  std::uint64_t now_ = 0;
  member_id last_leader_;
  std::uint64_t tenure_ = 0;
  std::map<member_id, recent_transfers> transfers_;
};

} // namespace troupe::raft
