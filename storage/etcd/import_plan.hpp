#pragma once

#include "storage/etcd/database.hpp"
#include "storage/etcd/record_index.hpp"
#include "storage/mvcc/record.hpp"

#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

namespace troupe::etcd {

/// Decides what the new store keeps of each record of the bucket `key`.
struct import_plan {
  const database& from;
  const record_index& index;
  /// Sorted as unsigned numbers.
  const std::vector<lease_id>& leases;
  /// False if all history counts as compacted, so that only the live keys are kept.
  bool keeps_history = true;

  /// Returns whether the record becomes an event.
  bool is_event(const key_record& record) const {
    return keeps_history && record.kind != key_record::type::marker
           && record.at.main >= from.compacted();
  }

  /// Returns whether the record becomes a version. An unfinished compaction leaves puts that do
  /// not.
  bool is_version(const key_record& record) const {
    return record.kind == key_record::type::put
           && (index.is_live(record) || is_event(record)
               || (keeps_history && !index.is_obsolete(record)));
  }

  bool has_lease(lease_id lease) const {
    return std::ranges::binary_search(
      leases, static_cast<std::uint64_t>(lease.value), {},
      [](lease_id one) { return static_cast<std::uint64_t>(one.value); });
  }
};

/// Replaces `out` with the record that the family `data` holds for a put.
inline void encode_put(const mvcc::key_value_view& kv, std::string& out) {
  mvcc::encode_version({kv.create_revision, kv.mod_revision, kv.version, kv.lease}, kv.value, out);
}

} // namespace troupe::etcd
