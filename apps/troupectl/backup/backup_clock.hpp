#pragma once

#include "messages/proto/backup.pb.h"

#include <string>
#include <vector>

/// Backup time orders the segments of a backup. It starts as the wall clock's time, and then
/// advances with CLOCK_BOOTTIME, so it never steps. Only `uptime_ms` and `read_clocks` do I/O.
namespace troupe::ctl {

/// The clocks of this host at one instant.
struct clock_reading {
  std::int64_t wall_ms = 0;
  std::int64_t uptime_ms = 0;
  /// Uptimes are comparable only if this is equal.
  std::string boot_id;
};

/// Returns CLOCK_BOOTTIME.
std::int64_t uptime_ms();

clock_reading read_clocks();

/// Advances `clock`, so that the backup time at `now` is `clock.boot_ms() + now.uptime_ms`.
/// @param last_ms the time of the last segment, or 0.
/// @returns by how much the wall clock has stepped since the last update, or 0.
std::int64_t update_clock(troupepb::BackupClock& clock, std::int64_t last_ms,
                          const clock_reading& now);

/// Removes the periods that ended before the backup time `oldest_ms`.
void trim_clock(troupepb::BackupClock& clock, std::int64_t oldest_ms);

/// Returns what the wall clock showed at a backup time, ignoring steps that were reverted.
std::int64_t wall_time_at(const troupepb::BackupClock& clock, std::int64_t time_ms);

/// Returns the backup times that a wall time can mean, the one by the newest setting of the clock
/// first. After a step that was not reverted there can be several: either setting may be right.
std::vector<std::int64_t> backup_times_of(const troupepb::BackupClock& clock, std::int64_t wall_ms);

} // namespace troupe::ctl
