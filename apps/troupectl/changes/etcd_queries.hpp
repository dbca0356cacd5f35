#pragma once

#include "apps/troupectl/connection/client.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

/// Reads the state of etcd that a watch does not report. Failed calls throw call_failed.
namespace troupe::ctl {

/// Makes a linearizable read: afterwards the member has applied every acknowledged write.
pb::ResponseHeader catch_up(client& member);

/// Returns the response, or none if the request's revision is compacted.
std::optional<pb::RangeResponse> range_unless_compacted(client& from,
                                                        const pb::RangeRequest& request);

/// Returns the compaction revision, or 0 if all revisions are readable. `known` is an earlier
/// result or 0; if it still holds, this takes one call.
std::int64_t read_compact_revision(client& from, std::int64_t known);

/// Returns the granted TTLs in seconds by lease ID, without the leases that have ended.
std::map<std::int64_t, std::int64_t> read_granted_ttls(client& from,
                                                       const std::vector<std::int64_t>& leases);

/// Returns `mvcc::hash_of` a pair.
std::uint64_t pair_hash(const mvccpb::KeyValue& pair);

} // namespace troupe::ctl
