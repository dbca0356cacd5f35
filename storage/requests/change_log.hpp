#pragma once

#include "messages/proto/keys.pb.h"
#include "messages/stamp.hpp"
#include "storage/auth/range_set.hpp"
#include "storage/mvcc/pinned.hpp"
#include "storage/mvcc/scan_meter.hpp"

#include <vector>

/// Reads the stamps of revisions. These functions leave `header` unset.
namespace troupe::read {

/// Returns one page with the changes of readable keys. Names and addresses need `shows_authors`.
troupepb::LogResponse read_change_log(const mvcc::pinned& state, const auth::range_set& readable,
                                      bool shows_authors, const troupepb::LogRequest& request,
                                      mvcc::scan_meter& meter);

troupepb::AuthorsResponse read_authors(const mvcc::pinned& state, bool shows_authors,
                                       const troupepb::AuthorsRequest& request,
                                       mvcc::scan_meter& meter);

/// Returns the times of about a hundred evenly spaced revisions, and of the newest one. They
/// ascend: a revision never has an earlier time than an older one.
std::vector<revision_time> sample_revision_times(const mvcc::pinned& state);

/// Scans all events, because the times of different members need not ascend.
troupepb::FindRevisionResponse find_revision(const mvcc::pinned& state,
                                             const troupepb::FindRevisionRequest& request,
                                             mvcc::scan_meter& meter);

} // namespace troupe::read
