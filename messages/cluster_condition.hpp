// Troupe's extension of `TxnRequest`, with which a guard holds in one cluster only. A restored
// cluster has the keys of its backup, but another ID.

#pragma once

#include "messages/ids.hpp"
#include "messages/wire_reader.hpp"

#include <string_view>

namespace troupe {

/// A repeated `uint64` with cluster IDs. The schema omits it, so that it stays etcd's. etcd and
/// older releases skip it as an unknown field.
inline constexpr int txn_cluster_field = 50'000;

/// Whether a serialized `TxnRequest` names another cluster than `own`.
inline bool names_other_cluster(std::string_view txn, cluster_id own) {
  for (etcd::wire_reader in{txn}; in.next();)
    if (in.field() == txn_cluster_field && in.number() != own.value)
      return true;
  return false;
}

} // namespace troupe
