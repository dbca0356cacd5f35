#pragma once

#include "messages/proto/rpc.pb.h"

#include <cstdint>
#include <string_view>

namespace troupe::service {

/// kube-apiserver puts this key before each of its compactions.
inline constexpr std::string_view kubernetes_compaction_key = "compact_rev_key";

/// The transactions that Kubernetes needs to get out of NOSPACE. They decide what a log entry does,
/// so they are part of feature level 8.
enum class kubernetes_txn : std::uint8_t {
  none,
  /// Announces a compaction.
  compaction,
  /// Replaces an object that exists. A graceful deletion begins with that.
  update,
};

inline kubernetes_txn kubernetes_txn_of(const etcdserverpb::TxnRequest& txn) {
  using etcdserverpb::Compare;
  if (txn.compare_size() != 1 || txn.success_size() != 1 || !txn.success(0).has_request_put()
      || txn.failure_size() > 1 || (txn.failure_size() == 1 && !txn.failure(0).has_request_range()))
    return kubernetes_txn::none;
  const auto& put = txn.success(0).request_put();
  const auto& guard = txn.compare(0);
  if (guard.key() != put.key() || !guard.range_end().empty() || guard.result() != Compare::EQUAL)
    return kubernetes_txn::none;
  constexpr std::size_t max_revision_digits = 20;
  if (put.key() == kubernetes_compaction_key && put.value().size() <= max_revision_digits)
    return kubernetes_txn::compaction;
  return guard.target() == Compare::MOD && guard.mod_revision() > 0 ? kubernetes_txn::update
                                                                    : kubernetes_txn::none;
}

} // namespace troupe::service
