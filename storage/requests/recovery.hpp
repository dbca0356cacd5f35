#pragma once

#include "messages/lease.hpp"
#include "messages/proto/record.pb.h"
#include "storage/mvcc/store.hpp"
#include "storage/v2/tree.hpp"

#include <cstdint>
#include <vector>

/// A recovery is the first step of a cluster that continues from an earlier state: after a restore,
/// or --force-new-cluster. It protects the clients that have seen the discarded history.
namespace troupe::apply {

/// The feature level from which a store may have skipped revisions.
inline constexpr std::uint32_t recovery_feature_level = 10;

/// Whether a lease ends because it is short, or has run out in `elapsed_ms`. A holder renews its
/// lease several times per TTL, so a short one may guard a lock that has changed hands unseen.
bool is_lease_over(const record::LeaseRecord& lease, std::int64_t elapsed_ms);

/// Skips every revision that the discarded history may have used. Then it ends the leases that are
/// over, have lost a key to another lease, or hold a lock or a leadership in etcd's recipes.
/// If there are v2 keys, it does the same with their index and their TTLs.
/// Works in the open batch, and appends the ended leases to `changes`.
/// @pre no transaction is open.
void recover(mvcc::store& store, v2::tree& v2_keys, const record::Recovery& recovery,
             std::vector<lease_change>& changes);

} // namespace troupe::apply
