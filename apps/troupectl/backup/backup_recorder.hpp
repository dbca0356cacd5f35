#pragma once

#include "apps/troupectl/backup/backup_clock.hpp"
#include "apps/troupectl/backup/timeline_consent.hpp"
#include "apps/troupectl/command.hpp"

#include <atomic>
#include <stop_token>

namespace troupe::ctl {

struct recorder_settings {
  std::string location;
  std::chrono::milliseconds interval;
  std::chrono::milliseconds base_interval;
  age::keyring keys;
  accepted_cluster accepted = {};
  /// Replaces the retention that the backup has stored.
  std::optional<std::chrono::milliseconds> keep = {};

  /// Opens the backup for one thread. `stop` cancels its I/O.
  backup_files open_files(const std::stop_token& stop) const {
    return {location, [stop] { return stop.stop_requested(); }, keys};
  }
};

/// The progress of `record_backup`, for other threads. Times are values of `uptime_ms`, and start
/// at the construction.
struct recorder_status {
  /// The backup has every write that was acknowledged before this time.
  std::atomic<std::int64_t> complete_until_ms = uptime_ms();
  /// When the newest base was stored.
  std::atomic<std::int64_t> base_stored_ms = uptime_ms();
  std::atomic<std::int64_t> revision = 0;
  std::atomic<std::uint64_t> gaps = 0;
  std::atomic<std::uint64_t> failures = 0;
  std::atomic<std::uint64_t> clock_steps = 0;
  /// Whether the last attempt to remove expired files, or to merge segments, failed.
  std::atomic<bool> expiry_failing = false;
};

/// Writes a continuous backup of the cluster at --endpoints. Logs and retries failures of the
/// cluster and the target. Changes are not queued meanwhile: the cluster retains them.
///
/// Segments have consecutive numbers and are created only if absent. So each one continues its
/// predecessor however many processes write, and safety depends on no lock or clock.
/// @param finish makes it store the earlier writes and return.
/// @param stop may follow `finish`, and cancels all I/O.
/// @returns false if it was stopped before it had stored those writes.
/// @throws backup_refused; command_failed if the cluster rejects the credentials at the start.
bool record_backup(context& it, const recorder_settings& settings, recorder_status& status,
                   std::stop_token finish, std::stop_token stop);

} // namespace troupe::ctl
