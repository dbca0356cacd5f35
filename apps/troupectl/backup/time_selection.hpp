#pragma once

#include "apps/troupectl/backup/backup_moment.hpp"

namespace troupe::ctl {

/// Returns how much of the time before it a state may lack, and still count as the state at that
/// time: one --interval, but at least what a loaded host needs to store a segment.
std::int64_t allowed_lag_ms(std::int64_t interval_ms);

/// Returns the state at a time of the wall clock. It has no later write, and every write up to
/// `allowed_lag_ms` before.
/// @param timeline 0: any.
/// @param accept_nearby returns the nearest earlier state instead of refusing, or else the first.
/// @throws command_failed, naming the nearest states, if the backup was behind at that time, does
/// not cover it, or cannot place it because of a clock step; backup_damaged
backup_moment select_time(backup_files& files, const backup_catalog& catalog, std::int64_t wall_ms,
                          std::uint64_t timeline, bool accept_nearby);

/// Returns the newest pauses, at most 100, oldest first. Takes one read for each.
std::vector<troupepb::BackupPause> read_pauses(backup_files& files, const backup_catalog& catalog);

} // namespace troupe::ctl
