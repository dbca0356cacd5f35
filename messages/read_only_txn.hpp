#pragma once

#include "messages/proto/rpc.pb.h"

namespace troupe {

/// Returns whether both branches of `txn` hold only ranges and read-only transactions. Nesting
/// deeper than `max_nesting` counts as a write, and so does an operation of an unknown type.
inline bool is_read_only_txn(const etcdserverpb::TxnRequest& txn, int max_nesting) {
  for (const auto* branch : {&txn.success(), &txn.failure()})
    for (const auto& op : *branch)
      if (!op.has_request_range()
          && (!op.has_request_txn() || max_nesting <= 0
              || !is_read_only_txn(op.request_txn(), max_nesting - 1)))
        return false;
  return true;
}

} // namespace troupe
