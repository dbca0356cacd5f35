#include "apps/troupectl/undo/undo_step.hpp"

#include "apps/troupectl/text/go_text.hpp"
#include "storage/requests/kubernetes_txn.hpp"

namespace troupe::ctl {

namespace {

/// A server accepts 1.5 MiB by default.
constexpr std::size_t max_transaction_bytes = 1400 << 10;
constexpr std::size_t step_overhead_bytes = 64;

/// etcd's locks and elections name each key after its lease.
bool is_lock_key(const mvccpb::KeyValue* kv) {
  return kv != nullptr && kv->lease() != 0 && kv->key().ends_with("/" + go::hex(kv->lease()));
}

} // namespace

undo_step step_to_undo(const key_difference& change) {
  undo_step step;
  if (change.before != nullptr) {
    *step.mutable_kv() = *change.before;
  } else {
    step.set_type(undo_step::DELETE);
    step.mutable_kv()->set_key(change.after->key());
  }
  step.mutable_kv()->set_mod_revision(change.after == nullptr ? 0 : change.after->mod_revision());
  return step;
}

std::string_view reason_to_spare(const key_difference& change, bool include_leased) {
  const auto [before, after] = change;
  if ((before == nullptr ? after : before)->key() == service::kubernetes_compaction_key)
    return "Kubernetes coordinates its compactions with it";
  if (is_lock_key(before) || is_lock_key(after))
    return "it belongs to a lock or an election";
  if (!include_leased && after != nullptr && after->lease() != 0
      && (before == nullptr || before->lease() != after->lease()))
    return "it has a new lease and may be a lock; --include-leased changes it";
  return {};
}

bool is_done(const undo_step& step, const pb::RangeResponse& current) {
  if (step.type() == undo_step::DELETE)
    return current.kvs().empty();
  return !current.kvs().empty() && current.kvs(0).value() == step.kv().value()
         && current.kvs(0).lease() == step.kv().lease();
}

pb::TxnRequest guarded_transaction(std::span<const undo_step> steps) {
  pb::TxnRequest txn;
  for (const auto& step : steps) {
    const auto& kv = step.kv();
    auto& guard = *txn.add_compare();
    guard.set_key(kv.key());
    guard.set_target(pb::Compare::MOD);
    guard.set_mod_revision(kv.mod_revision());
    txn.add_failure()->mutable_request_range()->set_key(kv.key());
    if (step.type() == undo_step::DELETE) {
      txn.add_success()->mutable_request_delete_range()->set_key(kv.key());
    } else {
      auto& put = *txn.add_success()->mutable_request_put();
      put.set_key(kv.key());
      put.set_value(kv.value());
      put.set_lease(kv.lease());
    }
  }
  return txn;
}

bool undo_batcher::add(const undo_step& step) {
  const auto bytes = 3 * step.kv().key().size() + step.kv().value().size() + step_overhead_bytes;
  const bool starts =
    operations_ == 0 || operations_ == max_operations_ || bytes_ + bytes > max_transaction_bytes;
  operations_ = starts ? 1 : operations_ + 1;
  bytes_ = starts ? bytes : bytes_ + bytes;
  return starts;
}

} // namespace troupe::ctl
