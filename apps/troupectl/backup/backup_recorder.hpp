#pragma once

#include "apps/troupectl/command.hpp"

#include <atomic>
#include <stop_token>

namespace troupe::ctl {

struct recorder_settings {
  std::string location;
  std::chrono::milliseconds interval;
  std::chrono::milliseconds base_interval;
  std::chrono::milliseconds keep;
  /// The ID of another cluster that may continue the backup on a new timeline; 0 if none.
  std::uint64_t accepted_cluster = 0;
};

/// The progress of `record_backup`, for other threads.
struct recorder_status {
  /// The backup has every write that was acknowledged before this time; 0 if unknown.
  std::atomic<std::int64_t> complete_until_ms = 0;
  std::atomic<std::int64_t> revision = 0;
  std::atomic<std::uint64_t> gaps = 0;
  std::atomic<std::uint64_t> failures = 0;
};

/// Writes a continuous backup of the cluster at --endpoints until `stop`. Logs and retries failures
/// of the cluster and the target. Changes are not queued meanwhile: the cluster retains them.
///
/// Segments have consecutive numbers and are created only if absent. So each one continues its
/// predecessor however many processes write, and safety depends on no lock or clock.
/// @throws backup_refused; command_failed if the cluster rejects the credentials at the start.
void record_backup(context& it, const recorder_settings& settings, recorder_status& status,
                   std::stop_token stop);

} // namespace troupe::ctl
