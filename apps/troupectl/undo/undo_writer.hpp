#pragma once

#include "apps/troupectl/undo/undo_step.hpp"

#include <map>

namespace troupe::ctl {

/// Writes undo steps to a cluster. All functions throw call_failed.
class undo_writer {
public:
  using skip_handler = std::function<void(const undo_step&, std::string_view reason)>;

  undo_writer(client& cluster, skip_handler on_skip)
      : cluster_(cluster), on_skip_(std::move(on_skip)) {}

  void skip(const undo_step& step, std::string_view reason) {
    on_skip_(step, reason);
  }

  /// Reports the step as skipped, and returns true, if it needs a lease that has ended.
  bool skip_if_lease_ended(const undo_step& step);

  /// Writes the steps in one transaction, except those whose key has changed or whose lease has
  /// ended.
  void write(std::vector<undo_step> steps);

  /// Retries a refusal for a few seconds: a folder reopens a moment after it has room.
  bool waits_for_quota = false;
  /// The steps whose result is in the store.
  std::int64_t done_count = 0;
  /// The steps that were skipped for another reason than an ended lease.
  std::int64_t failed_count = 0;

private:
  /// Removes the steps that are written or cannot be, which is at least one.
  void attempt(std::vector<undo_step>& steps);
  void drop_changed(std::vector<undo_step>& steps, const pb::TxnResponse& response);
  void fail(const undo_step& step, std::string_view reason);

  client& cluster_;
  skip_handler on_skip_;
  /// A cache by lease id, cleared when it is full.
  std::map<std::int64_t, bool> lease_ended_;
};

} // namespace troupe::ctl
