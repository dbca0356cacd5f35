#pragma once

#include "messages/raft.hpp"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <utility>
#include <vector>

namespace troupe::raft {

/// Proposals that wait at an overloaded leader, in one FIFO queue per proposing member.
class delayed_proposals {
public:
  static constexpr std::size_t max_bytes = std::size_t{64} << 20;

  struct request {
    std::vector<proposal> proposals;
    member_id from;
    boot_count boot;
    std::uint64_t arrival_tick = 0;
  };

  bool empty() const {
    return queues_.empty();
  }

  bool has_any_from(member_id member) const {
    return queues_.contains(member);
  }

  /// Returns false, and keeps nothing, if the queues would exceed `max_bytes` together.
  bool add(request waiting) {
    const auto bytes = bytes_of(waiting);
    if (bytes_ + bytes > max_bytes)
      return false;
    bytes_ += bytes;
    queues_[waiting.from].push_back(std::move(waiting));
    return true;
  }

  /// Offers the oldest request of each member in turn, and removes those for which `take` returns
  /// true, until it takes no more. The next call starts behind the member that was served last.
  template <class Take>
  void drain(const Take& take) {
    for (std::size_t declined = 0; declined < queues_.size();) {
      auto next = queues_.upper_bound(last_offered_);
      if (next == queues_.end())
        next = queues_.begin();
      auto& [member, queue] = *next;
      last_offered_ = member;
      if (!take(queue.front())) {
        ++declined;
        continue;
      }
      declined = 0;
      bytes_ -= bytes_of(queue.front());
      queue.pop_front();
      if (queue.empty())
        queues_.erase(next);
    }
  }

private:
  static std::size_t bytes_of(const request& waiting) {
    auto bytes = sizeof waiting;
    for (const auto& each : waiting.proposals)
      bytes += sizeof each + each.payload.size();
    return bytes;
  }

  std::map<member_id, std::deque<request>> queues_;
  std::size_t bytes_ = 0;
  member_id last_offered_;
};

} // namespace troupe::raft
