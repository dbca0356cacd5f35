#pragma once

#include "apps/troupectl/migrate/markers.hpp"

#include <functional>

namespace troupe::ctl {

/// etcd's alarms: a linearizable set that stays writable while it blocks all key writes.
struct alarm_set {
  /// Raises or clears the CORRUPT alarm with this member ID.
  std::function<void(std::uint64_t id, bool raised)> set;
  /// Returns the member IDs of the alarms of all types.
  std::function<std::vector<std::uint64_t>()> list;
};

/// Stops etcd's writes, and lets the migration processes of all new members agree on the final
/// state. Each calls `raise`, `vote` and `commit` in this order, or `lift` after any failure.
///
/// `commit` publishes its marker and then reads all votes. `lift` withdraws its vote and then reads
/// the commit markers. So at least one of them notices the other, and the fence is never lifted
/// after a `commit` has returned. Failures are thrown as command_failed.
class etcd_fence {
public:
  etcd_fence(migration_markers markers, alarm_set alarms);

  /// Returns whether any process has raised the fence. Fails if etcd has another alarm.
  bool is_raised() const;

  void raise();

  /// Announces that this member's directory is verified and durable with `state`.
  void vote(std::string_view state);

  /// Returns the names of the members that have not voted. Fails if a member has another state, or
  /// if the fence was lifted at any time since `raise`.
  std::string missing_votes() const;

  /// Fails unless all votes are there. Afterwards the directory may become usable.
  void commit();

  /// Clears the alarms of all members, including killed ones. Returns false, and leaves the fence,
  /// if another member may have committed. May be repeated.
  bool lift();

private:
  using stage = migration_markers::stage;

  std::vector<std::uint64_t> read_markers() const;

  const migration_markers markers_;
  const alarm_set alarms_;
  /// 0 before `vote`.
  std::uint64_t vote_ = 0;
};

} // namespace troupe::ctl
