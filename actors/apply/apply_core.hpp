#pragma once

#include "actors/apply/auto_compaction.hpp"
#include "actors/apply/pending_calls.hpp"
#include "actors/apply/quota_guard.hpp"
#include "actors/apply/recent_marks.hpp"
#include "actors/apply/space_guard.hpp"
#include "actors/runtime/counters/meter.hpp"
#include "actors/storage/store_batch.hpp"
#include "messages/features.hpp"
#include "messages/service.hpp"
#include "storage/requests/catch_up.hpp"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

namespace troupe::apply {

/// What one step of the core asks the applier to publish.
struct apply_output {
  /// An alarm was raised or disarmed.
  bool alarms_changed = false;
  /// The membership or the attributes of a member changed.
  bool members_changed = false;
  /// To the service.
  std::optional<auth_update> auth;
  lost_writes to_repeat;
  /// To the watch hub: all changes, in revision order.
  std::vector<mvcc::event> events;
  /// To the v2 watches; null if the step had no v2 entries.
  std::shared_ptr<const v2::applied_changes> v2_changes;
  /// To the lease manager; `upto` is the last entry of the step.
  lease_changes leases;
  /// To the edges.
  std::vector<rpc_answer> answers;
  /// To the store keeper: the compaction revision has risen.
  bool floor_raised = false;
  /// To the store keeper: the store is full.
  bool make_room = false;
  /// To the store keeper, which sends them once the compacted history is off the disk.
  std::vector<rpc_answer> when_removed;
  /// To the store keeper: a restart would have too much log to replay.
  bool flush = false;
  /// To the store keeper; may be null.
  std::shared_ptr<quota::quota_scan> quota_scan;
  /// To the Raft member: automatic compactions, quota alarms and verdicts, and v2 expiry.
  std::vector<proposal> to_propose;
  /// The messages that `answers` still lack, by position.
  std::vector<std::pair<std::size_t, std::shared_ptr<const google::protobuf::MessageLite>>>
    unencoded;

  /// Completes `answers`. A step of its own, so that the store can get its next batch first.
  void encode_answers();
};

/// What watchers see of the state beside the changes.
struct watched_state {
  std::int64_t revision = 0;
  /// -1: there was no compaction.
  std::int64_t floor = -1;
  term_t term;
  /// See `watch::publish`.
  bool caught_up = false;

  friend bool operator==(const watched_state&, const watched_state&) = default;
};

/// The apply loop: cuts committed entries into batches for the store actor, one at a time, and
/// answers each waiting call exactly once, with its result, a refusal or a timeout. It knows the
/// store only from results. Pure: no I/O, no clock.
class apply_core {
public:
  /// The first entry of a batch waits for all others, and so does a shutdown.
  static constexpr std::size_t max_batch_entries = 1000;
  /// A batch ends with the entry that reaches this payload size, which bounds the memory for
  /// replaying a long log.
  static constexpr std::size_t max_batch_bytes = std::size_t{4} << 20;
  /// The most payload that waits in parsed form too. The store parses the entries beyond it.
  static constexpr std::size_t max_parsed_bytes = std::size_t{1} << 20;

  /// @param quota_bytes the database size that raises NOSPACE; negative: no quota.
  apply_core(apply_identity identity, store_overview store, auto_compaction compaction,
             std::int64_t quota_bytes = -1);

  void count_in(metrics::meter meter) {
    meter_ = std::move(meter);
  }

  /// Makes this the core of a quarantined member, whose state ended at `upto`. It executes nothing.
  /// It reports committed entries as applied, so that Raft does not keep them in memory, and none
  /// as flushed, so that the log keeps them all.
  void quarantine(entry_id upto) {
    skipped_ = upto;
  }

  bool is_quarantined() const {
    return skipped_.has_value();
  }

  void on(peer_features connected) {
    connected_ = std::move(connected);
  }

  /// Registers waiting clients. Only their entries get a response.
  void await(await_applied calls);

  /// Answers the calls whose proposals never reached the log (*not executed*), or returns them to
  /// the service if the reason is a leader change.
  void refuse(const propose_refused& refused, apply_output& out);

  /// Queues committed entries. Raft bounds the queue: it takes no more entries while `progress`
  /// lags too far behind its commit index.
  /// @returns the calls whose proposals these entries prove to be lost.
  lost_writes enqueue(std::vector<entry> entries);

  /// True if the store actor is idle and there are entries to execute, or a poll is due.
  bool has_batch() const {
    return !in_flight_ && (!queue_.empty() || poll_due_ || quotas_.wants_scan());
  }

  /// Returns the batch to send to the store actor. @pre has_batch().
  store_batch take_batch();

  /// Takes the result of the batch in flight. Drops responses to calls that timed out meanwhile.
  /// @pre `out` is empty.
  void on(store_result result, apply_output& out);

  void on(const raft_status& status);
  void on(const quota::scan_result& measured, apply_output& out);

  /// Times out overdue calls (*outcome unknown*), whether their entries are uncommitted, queued or
  /// in flight. A leader also proposes automatic compactions.
  void on_tick(time_point now, apply_output& out);

  /// On the leader, proposes the expiry of the v2 keys that are due: at most twice a second, unless
  /// the previous entry left a backlog. Call it after `on_tick`.
  void propose_v2_expiry(std::int64_t unix_nanoseconds, apply_output& out);

  /// Asks the store for its status with the next batch, even if that is empty.
  void poll() {
    poll_due_ = !skipped_;
  }

  /// The applied and the flushed entry, as of the last result.
  applied progress() const {
    auto result =
      skipped_ ? applied{.upto = *skipped_, .flushed = {}, .alarms = {}} : store_.progress;
    result.answered_counter = pending_.answered_counter();
    result.busy = busy_;
    result.has_space_reserve = has_space_reserve_;
    return result;
  }

  const apply_identity& identity() const {
    return identity_;
  }

  const members_applied& members() const {
    return members_;
  }

  const std::shared_ptr<const auth::auth_state>& auth_state() const {
    return auth_;
  }

  entry_id applied_entry() const {
    return store_.progress.upto;
  }

  std::uint32_t feature_level() const {
    return store_.progress.feature_level;
  }

  const raft_status& raft() const {
    return raft_;
  }

  const metrics::meter& meter() const {
    return meter_;
  }

  /// The state digests after the most recent entries.
  const recent_marks& marks() const {
    return marks_;
  }

  /// @param last the last entry that may have been applied before the start.
  watched_state watched(entry_id last) const {
    return {store_.revision, store_.floor, raft_.term,
            service::catch_up{applied_entry(), last}.done()};
  }

private:
  /// The batch that the store actor is executing.
  struct sent_batch {
    /// The length of the queue that it was cut from.
    std::size_t queued = 0;
    time_point sent_at;
    bool samples_times = false;
  };

  void answer(std::vector<entry_response>& responses, apply_output& out);
  void fail(call_id call, errc reason, apply_output& out);
  void note_committed(const entry& next, lost_writes& lost);
  void check_uncommitted(apply_output& out);
  bool size_may_have_changed() const;

  bool has_replayed_log() const {
    return measured_from_ && applied_entry().index >= *measured_from_;
  }

  void check_quota(std::uint64_t size_bytes, apply_output& out);
  void check_prefix_quotas(apply_output& out);

  apply_identity identity_;
  store_status store_;
  members_applied members_;
  std::shared_ptr<const auth::auth_state> auth_;
  recent_marks marks_;
  raft_status raft_;
  /// The time of the last tick.
  time_point now_;
  metrics::meter meter_;

  /// Committed entries that the store actor does not have yet; consecutive.
  std::deque<batch_entry> queue_;
  /// The payload of those that are parsed.
  std::size_t parsed_bytes_ = 0;
  std::optional<sent_batch> in_flight_;
  /// See `applied::busy`.
  std::chrono::nanoseconds busy_{0};
  /// A tick wants fresh data from the store. Ticks during a batch collapse into this flag.
  bool poll_due_ = false;
  /// The store was well below its quota when it was last measured, so ticks need not measure it.
  bool has_room_ = false;
  time_point next_flush_poll_;
  /// In quarantine: the last committed entry.
  std::optional<entry_id> skipped_;

  pending_calls pending_;
  /// Of the newest committed `term_start` entry.
  term_t committed_term_;
  /// Ticks until the unbound proposals of earlier terms are given up; 0 if there are none.
  unsigned grace_ticks_ = 0;
  /// Bound commands up to this counter are overdue from `barrier_due_` on.
  std::uint64_t overdue_upto_ = 0;
  time_point barrier_due_;

  time_point next_v2_expiry_ = time_point::min();
  auto_compaction compaction_;
  space_guard guard_;
  bool has_space_reserve_ = false;
  peer_features connected_;
  /// When the leader may next clear the alarms of absent members.
  time_point next_alarm_cleanup_ = time_point::min();
  quota_guard quotas_;
  /// The end of the log when a leader was first known. Until it is applied the database is smaller
  /// than before the restart, so its size must not disarm the alarm.
  std::optional<log_index> measured_from_;
  /// Payload since the last quota check. Starts above 0, so that the first tick checks.
  std::size_t unmeasured_bytes_ = 1;
  /// Payload since a flush was last requested or seen.
  std::uint64_t unflushed_bytes_ = 0;
};

} // namespace troupe::apply
