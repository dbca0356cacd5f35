#pragma once

#include "apps/troupectl/backup/backup_files.hpp"

namespace troupe::ctl {

/// The end of a backup.
struct backup_tail {
  /// The highest segment number that was used; 0 if the backup is empty.
  std::uint64_t number = 0;
  /// The newest readable header.
  troupepb::SegmentHeader header;
  /// Not empty if the head or segment `number` is unreadable, so that changes may be lost.
  std::string damage;
};

/// @throws backup_refused if the backup has files, but no readable header.
backup_tail read_tail(backup_files& files);

/// A part of a timeline without a gap.
struct backup_span {
  /// Oldest first; never empty.
  std::vector<troupepb::BackupBase> bases;
  /// Of the last readable segment.
  troupepb::SegmentHeader end;
  /// Not empty if unreadable segments may continue the span.
  std::string damage;

  std::uint64_t timeline() const {
    return end.base().timeline();
  }
};

struct backup_catalog {
  backup_tail tail;
  /// Oldest first.
  std::vector<backup_span> spans;
  /// The errors of the files that were read for the catalog, newest first.
  std::vector<std::string> damage;

  /// Formats a backup time as the writer's wall clock showed it.
  std::string wall_text(std::int64_t time_ms) const;
};

/// Reads the last segment of each base. Damage in other files goes unnoticed.
backup_catalog read_catalog(backup_files& files);

/// Returns the name of the file that says that the bases before `oldest` have expired.
std::string expiry_marker(const troupepb::BackupBase& oldest);

/// Returns the names of all such files.
std::vector<std::string> expiry_markers(backup_files& files);

/// Returns the part of a clock's `unmeasured_ms` that lies after `base`.
std::int64_t unmeasured_since(const troupepb::BackupBase& base, std::int64_t unmeasured_ms);

/// Returns the oldest base that a moment from `since_ms` on needs, or else the newest base.
/// @param unmeasured_ms that of the backup's clock, so that this time ages no base; or 0.
/// @pre `spans` is not empty.
const troupepb::BackupBase& oldest_needed_base(const std::vector<backup_span>& spans,
                                               std::int64_t since_ms,
                                               std::int64_t unmeasured_ms = 0);

} // namespace troupe::ctl
