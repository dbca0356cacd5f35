#pragma once

#include "actors/diagnostics/console/cluster_report.hpp"
#include "messages/proto/diagnostics.pb.h"
#include "storage/auth/shared_auth_state.hpp"

#include <cstdint>
#include <memory>
#include <mutex>

namespace troupe::console {

/// Reports the figures of this member that `status_report_v1` lacks. It reads only memory, so it
/// works while a disk hangs. Thread-safe.
class member_reporter {
public:
  member_reporter(local_sources local, std::shared_ptr<const auth::shared_auth_state> auth);

  /// Advances the window of recent fsyncs.
  void on_tick();

  troupepb::MemberDetails details(bool with_load) const;

private:
  struct fsync_totals {
    time_point at;
    std::uint64_t count = 0;
    std::uint64_t sum_ns = 0;
  };

  fsync_totals fsyncs() const;
  void add_recent_figures(troupepb::MemberStatus& status) const;

  local_sources local_;
  std::shared_ptr<const auth::shared_auth_state> auth_;
  mutable std::mutex mutex_;
  fsync_totals window_start_, next_window_start_;
};

} // namespace troupe::console
