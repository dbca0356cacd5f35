#pragma once

#include "apps/troupectl/backup/backup_catalog.hpp"

namespace troupe::ctl {

/// Returns the retention of the backup that ends with `last`. If that header has none, the result
/// covers the backup's oldest base at the backup time `now_ms`, and is at least 7 days.
std::chrono::milliseconds stored_retention(const troupepb::SegmentHeader& last,
                                           std::int64_t now_ms);

/// Returns the oldest base to keep, so that the moments from `since_ms` on stay restorable.
/// @param unmeasured_ms as for `oldest_needed_base`. @pre `catalog.spans` is not empty.
const troupepb::BackupBase& oldest_kept_base(const backup_catalog& catalog, std::int64_t since_ms,
                                             std::int64_t unmeasured_ms);

/// Removes what `oldest` and later bases do not need, and records that for readers. Needs no free
/// space, and may run beside a writer or another expiry.
/// @throws target_error; backup_damaged if the file of `oldest` is missing or corrupt.
removed_files expire_before(backup_files& files, const backup_catalog& catalog,
                            const troupepb::BackupBase& oldest);

} // namespace troupe::ctl
