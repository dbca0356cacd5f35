#pragma once

#include "actors/node/data/restored_directory.hpp"
#include "apps/troupectl/backup/backup_moment.hpp"

/// What restores leave in a backup (storage/format.md). All functions throw as backup_files does.
namespace troupe::ctl {

/// Lets `backup run` tell the restored cluster from an unrelated one.
void write_restore_marker(backup_files& files, std::uint64_t cluster);

std::optional<troupepb::RestoreMarker> read_restore_marker(backup_files& files,
                                                           std::uint64_t cluster);

/// The highest revision at which an earlier restore has started a cluster.
struct raised_revision {
  /// 0: no restore has raised the revision.
  std::int64_t revision = 0;
  /// Whether that restore was of the same moment and cluster, and only of other members.
  bool by_other_members = false;
};

raised_revision read_raised_revision(backup_files& files, const backup_moment& moment,
                                     const restore_order& order);

/// Records the revision to which `order` has raised that of `moment`.
void write_raised_revision(backup_files& files, const backup_moment& moment,
                           const restore_order& order);

} // namespace troupe::ctl
