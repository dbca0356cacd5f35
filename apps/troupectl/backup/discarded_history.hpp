#pragma once

#include "apps/troupectl/backup/backup_moment.hpp"
#include "messages/proto/record.pb.h"
#include "storage/mvcc/store.hpp"

namespace troupe::ctl {

/// Returns what a backup knows about the history after `moment`, which a restore discards. It reads
/// the later segments only if a lease could outlast the restore, and passes over damaged ones.
/// @param segment the last one that the replay has read.
/// @param restored the state at `moment`.
record::Recovery describe_discarded(backup_files& files, const backup_catalog& catalog,
                                    const backup_moment& moment, std::uint64_t segment,
                                    const mvcc::store& restored);

} // namespace troupe::ctl
