#pragma once

#include "messages/rpc.hpp"

#include <algorithm>
#include <cstddef>
#include <list>

namespace troupe::relays {

/// Limits how many calls of one kind run upstream at a time, so that their responses fit into
/// `max_bytes`. The size of a response is known only once it is in memory, so the window assumes
/// that of the largest recent one. One call may always run.
class call_window {
public:
  call_window(std::size_t max_calls, std::size_t max_bytes)
      : max_calls_(max_calls), max_bytes_(max_bytes), expected_bytes_(max_bytes / max_calls) {}

  bool has_room() const {
    return running == 0 || (running < max_calls_ && (running + 1) * expected_bytes_ <= max_bytes_);
  }

  void note_response(std::size_t bytes) {
    expected_bytes_ = std::max(bytes, expected_bytes_ - expected_bytes_ / 16);
  }

  std::size_t running = 0;
  /// Oldest first. Bounded by `forwarder_config::max_held_bytes`.
  std::list<call_id> waiting;

private:
  std::size_t max_calls_;
  std::size_t max_bytes_;
  std::size_t expected_bytes_;
};

} // namespace troupe::relays
