#pragma once

#include "apps/troupectl/transfer/range_difference.hpp"

#include <span>

/// The rules of an undo. Pure: no I/O.
namespace troupe::ctl {

/// A put or a delete of `kv`. `kv.mod_revision` is its guard: the key's revision when the step was
/// planned, or 0 if the key was absent.
using undo_step = mvccpb::Event;

/// Returns the step that turns `change.after` into `change.before`.
undo_step step_to_undo(const key_difference& change);

/// Returns why the key must stay as it is, or an empty text.
/// @param include_leased allows taking a key from the lease that it has now.
std::string_view reason_to_spare(const key_difference& change, bool include_leased);

/// Whether `current`, a read of the step's key, shows the step's result.
bool is_done(const undo_step& step, const pb::RangeResponse& current);

/// Returns a transaction that applies all steps or, if a guard fails, reads each of their keys.
pb::TxnRequest guarded_transaction(std::span<const undo_step> steps);

/// Divides a sequence of steps into transactions that a server with default limits accepts.
class undo_batcher {
public:
  explicit undo_batcher(std::int64_t max_operations) : max_operations_(max_operations) {}

  /// Returns whether `step` starts a new transaction.
  bool add(const undo_step& step);

private:
  std::int64_t max_operations_;
  std::int64_t operations_ = 0;
  std::size_t bytes_ = 0;
};

} // namespace troupe::ctl
