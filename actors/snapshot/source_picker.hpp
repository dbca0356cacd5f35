#pragma once

#include "messages/errc.hpp"
#include "messages/ids.hpp"

#include <algorithm>
#include <optional>
#include <span>

namespace troupe::snapshot {

/// Chooses the member that a damaged one asks for a state. It stays with one until its transfer
/// fails or it makes no offer. Pure.
class source_picker {
public:
  /// Call once a second while no transfer runs. Returns the member to ask now, if any.
  std::optional<member_id> next(std::span<const member_id> sources) {
    // A sender of an older release reads its whole state before it makes an offer.
    constexpr unsigned patience = 10;
    pause_ -= std::min(pause_, 1U);
    if (pause_ > 0 || sources.empty())
      return std::nullopt;
    if (++asked_ > patience * (1 + attempt_))
      on_failure(errc::timeout);
    return sources[attempt_ % sources.size()];
  }

  void on_failure(errc cause) {
    constexpr unsigned max_doublings = 10;
    ++attempt_;
    asked_ = 0;
    // These causes persist, and each attempt may copy a whole state.
    if (cause == errc::data_damaged || cause == errc::disk_full)
      pause_ = 1U << std::min(lasting_failures_++, max_doublings);
  }

private:
  unsigned attempt_ = 0;
  unsigned asked_ = 0;
  unsigned lasting_failures_ = 0;
  unsigned pause_ = 0;
};

} // namespace troupe::snapshot
