#pragma once

#include "apps/troupectl/backup/backup_catalog.hpp"

/// What restores leave in a backup (storage/format.md). All functions throw as backup_files does.
namespace troupe::ctl {

/// Lets `backup run` tell the restored cluster from an unrelated one.
void write_restore_marker(backup_files& files, std::uint64_t cluster);

std::optional<troupepb::RestoreMarker> read_restore_marker(backup_files& files,
                                                           std::uint64_t cluster);

} // namespace troupe::ctl
