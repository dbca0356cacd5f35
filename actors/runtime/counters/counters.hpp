#pragma once

#include "actors/runtime/counters/counter.hpp"
#include "actors/runtime/counters/recent_events.hpp"
#include "actors/runtime/load/load_tracker.hpp"
#include "messages/alarms.hpp"
#include "messages/clock.hpp"
#include "messages/errc.hpp"
#include "messages/health.hpp"
#include "messages/raft.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <utility>
#include <vector>

namespace troupepb {

class ListQuotasResponse;

} // namespace troupepb

namespace troupe::metrics {

/// Counts failures by their cause.
class failure_counter {
public:
  /// The number of values that an `errc` can hold.
  static constexpr std::size_t causes = 256;

  void add(errc cause) {
    counts_[static_cast<std::uint8_t>(cause)].add();
  }

  std::uint64_t value(errc cause) const {
    return counts_[static_cast<std::uint8_t>(cause)].value();
  }

private:
  std::array<counter, causes> counts_;
};

/// The start of a term with a leader, as this member saw it.
struct election {
  time_point at;
  term_t term;
  member_id leader;
  /// 0 for the first leader since this member started.
  member_id previous_leader;
  /// The time since the last contact with the previous leader, or as that leader with a follower.
  std::chrono::nanoseconds leaderless{0};
};

/// Derives the recent elections from a member's status updates.
class election_history {
public:
  /// To be called by one actor only.
  void note(const raft_status& status, time_point now) {
    if (status.leader == member_id{}) {
      leaderless_since_ = leaderless_since_.value_or(now);
      return;
    }
    const auto since = std::exchange(leaderless_since_, std::nullopt).value_or(now);
    if (status.term == last_.term)
      return;
    const std::scoped_lock lock{mutex_};
    const auto contact = contact_term_ < status.term ? contact_ : earlier_contact_;
    last_ = {now, status.term, status.leader, last_.leader, now - std::min(since, contact)};
    events_.add(last_);
  }

  /// Records a message between a leader and a follower. A member notices that its leader has failed
  /// only an election timeout after the last one. Thread-safe.
  void note_contact(term_t term, time_point now) {
    const std::scoped_lock lock{mutex_};
    if (term < contact_term_)
      return;
    if (std::exchange(contact_term_, term) != term)
      earlier_contact_ = contact_;
    contact_ = now;
  }

  /// Thread-safe.
  std::vector<election> newest_first() const {
    return events_.newest_first();
  }

private:
  election last_;
  std::optional<time_point> leaderless_since_;
  recent_events<election> events_;
  /// Guards the last contact in `contact_term_`, and the last one before that term.
  std::mutex mutex_;
  term_t contact_term_;
  time_point contact_ = time_point::max(), earlier_contact_ = time_point::max();
};

/// Leadership, as member tells of it.
struct raft_counters {
  gauge leader;
  gauge leads;
  gauge learner;
  /// A `raft_role`.
  gauge role;
  gauge committed_index;
  gauge last_index;
  gauge term;
  counter leader_changes;
  /// Heartbeats that the leader sent late.
  counter heartbeat_send_failures;
  /// Learner promotions that this member handled as leader.
  counter promote_successes;
  failure_counter promote_failures;
  election_history elections;

  /// To be called by one actor only. A leader change is a leader that is known now and was not the
  /// one before; that a leader was lost does not count.
  void note(const raft_status& status, time_point at = {}) {
    elections.note(status, at);
    role.set(static_cast<std::int64_t>(status.role));
    auto now = static_cast<std::int64_t>(status.leader.value);
    if (now != 0 && now != leader.value())
      leader_changes.add();
    leader.set(now);
    leads.set(status.role == raft_role::leader ? 1 : 0);
    committed_index.set(static_cast<std::int64_t>(status.commit.value));
    last_index.set(static_cast<std::int64_t>(status.last.value));
    term.set(static_cast<std::int64_t>(status.term.value));
  }
};

/// The Raft log on its way to the disk.
struct storage_counters {
  /// Each durable write of a file of the log, from the call until it is on disk: counted by a
  /// measured file system.
  disk_histogram sync_duration;
  counter bytes_written;
  /// Each batch of the log: encoded, written and on disk.
  disk_histogram batch_duration;
  batch_histogram batch_entries;
  bytes_histogram batch_bytes;

  /// These groups shared one write, which took so long.
  void wrote(const std::vector<persist>& groups, std::chrono::nanoseconds took) {
    std::uint64_t entries = 0;
    std::uint64_t bytes = 0;
    for (const auto& group : groups) {
      entries += group.entries.size();
      for (const auto& entry : group.entries)
        bytes += entry.payload.size();
    }
    batch_duration.observe(took);
    batch_entries.observe(entries);
    batch_bytes.observe(bytes);
  }
};

/// What is applied, by etcd's names for it.
enum class apply_op : std::uint8_t {
  put,
  delete_range,
  txn,
  compaction,
  alarm,
  member_attributes,
  lease_grant,
  lease_revoke,
  lease_checkpoint,
  downgrade_info,
};

inline constexpr std::size_t apply_op_count =
  static_cast<std::size_t>(apply_op::downgrade_info) + 1;

/// What the applier does.
struct apply_counters {
  gauge applied_index;
  /// The cluster feature level, as this member has applied it.
  gauge feature_level;
  gauge auth_revision;
  /// Proposals of this member whose clients still wait.
  gauge proposals_pending;
  /// Refused before the log, or not applied in time.
  counter proposals_failed;
  counter proposals_repeated;
  /// Entries that took longer than `warning_apply_duration`.
  counter slow_applies;
  /// Operations, those inside of transactions included.
  counter puts;
  counter deletes;
  counter ranges;
  counter txns;
  /// Bytes of keys and values put.
  counter put_bytes;
  /// Each commit of the store.
  disk_histogram commit_duration;
  batch_histogram batch_entries;
  /// By operation and success.
  std::array<std::array<operation_histogram, 2>, apply_op_count> durations;

  void applied(apply_op op, bool success, std::chrono::nanoseconds took) {
    durations[static_cast<std::size_t>(op)][success ? 1 : 0].observe(took);
  }
};

/// What the readers and the gate before them do.
struct read_counters {
  /// Each range answered by a reader, by success.
  std::array<operation_histogram, 2> range_duration;
  counter ranges;
  counter txns;
  /// Reads that wait for a read round or for the applier.
  gauge waiting;
  /// Times when reads ran out of time because no read round was confirmed.
  counter slow_rounds;
  /// Read rounds that failed because leadership changed.
  counter failed_rounds;
  batch_histogram batch_reads;
};

/// What the lease manager sees.
struct lease_counters {
  counter granted;
  counter revoked;
  /// By this member while it led.
  counter renewed;
  counter expired;
  ttl_histogram ttl_seconds;
};

/// Watches, as the streams of clients see them.
struct watch_counters {
  gauge streams;
  gauge watches;
  /// Watches that read the history, or wait until they may.
  gauge slow_watches;
  /// Sent to clients, each as often as it was sent.
  counter events;
  /// Memory of answers that wait for their clients to read on.
  gauge held_bytes;
  /// Of answers handed to the edge for which no client has made room yet.
  gauge unconfirmed_bytes;
  /// Changes that wait in the hub.
  gauge pending_events;
  /// The time that a stream takes to queue a response with events, and that time per event.
  request_histogram send_duration;
  request_histogram send_duration_per_event;
  /// The same for a response without events.
  request_histogram control_duration;
  /// The time that a stream takes to select the watches for a periodic progress notification.
  request_histogram progress_duration;

  /// Records a batch of responses, each with the batch's mean duration.
  void sent(std::uint64_t responses, std::uint64_t event_count, std::chrono::nanoseconds took) {
    if (event_count == 0)
      return;
    send_duration.observe(took / static_cast<std::int64_t>(responses), responses);
    send_duration_per_event.observe(took / static_cast<std::int64_t>(event_count), responses);
  }
};

/// Alarms of this cluster as this member has applied them: 1 if active.
struct alarm_gauges {
  gauge no_space;
  gauge corrupt;
  /// Of a kind that this version does not know.
  gauge other;

  /// All that are raised, each as type and member.
  using table = std::set<std::pair<std::int32_t, std::uint64_t>>;

  void note(table now) {
    // Clients may name any member.
    while (now.size() > max_seen)
      now.erase(std::prev(now.end()));
    const std::lock_guard lock{mutex_};
    if (seen_.size() > max_seen)
      seen_.clear();
    seen_.merge(table{now});
    raised_ = std::move(now);
  }

  /// Those that were raised since the start, if they are not very many, and whether they still are.
  std::map<table::value_type, bool> each() const {
    const std::lock_guard lock{mutex_};
    std::map<table::value_type, bool> result;
    for (const auto& alarm : seen_)
      result[alarm] = raised_.contains(alarm);
    return result;
  }

  void note(const raised_alarms& raised) {
    no_space.set(raised.no_space ? 1 : 0);
    corrupt.set(raised.corrupt ? 1 : 0);
    other.set(raised.other ? 1 : 0);
  }

private:
  static constexpr std::size_t max_seen = 100;

  mutable std::mutex mutex_;
  table seen_;
  table raised_;
};

/// What is done to the whole store.
struct maintenance_counters {
  /// 1 while a client's defragmentation runs.
  gauge defragmenting;
  defragment_histogram defragment_duration;
  /// Each answer to Hash and to HashKV.
  hash_histogram hash_duration;
  hash_histogram hash_kv_duration;
  /// Damaged files, and scans whose keys did not match the state hash.
  counter damage_found;
  /// Unix time at which the last pass of the scrub finished; 0 before the first.
  gauge last_scrub;
  /// Of the volume of the data or of the log, whichever has less available; 0 if unknown.
  gauge disk_bytes;
  gauge disk_available_bytes;
  /// 1 while the migration of the store waits for disk space or a repair.
  gauge migration_postponed;
  gauge damaged_store_files;
  gauge damaged_log_files;
  /// Times when another member's state was found to differ from that of the majority.
  counter peers_differing;
  /// 1 while this member waits for a state in place of its own.
  gauge quarantined;
  /// Each removal of compacted history, with etcd's buckets of 100 ms to 819 s.
  histogram<doubling_bounds<100 * millisecond, 14>> compaction_duration;
  /// Estimate of the versions that compactions made unreachable.
  counter compacted_versions;
  /// Unix time at which the last compaction finished; 0 before the first.
  gauge last_compaction;
  /// Compactions that rewrote some or all keys to reclaim space.
  counter compaction_rewrites;
  /// Each backup sent to a client in full, with etcd's buckets of 10 ms to 655 s.
  histogram<doubling_bounds<10 * millisecond, 17>> backup_duration;
  /// The last `stored_until` of a change feed client, in seconds since 1970.
  gauge backup_stored_until;
  /// 1 if that client reported that it cannot store a new base, or cannot remove expired files.
  gauge backup_base_failing;
  gauge backup_expiry_failing;
  /// Each flush that makes the state durable so that the Raft log can be truncated.
  disk_histogram flush_duration;
};

/// The verdict of the health monitor.
struct health_counters {
  /// A `health_cause`.
  gauge cause;
  gauge refusing;
  /// Leadership transfers that this member began because it was degraded.
  counter handovers;

  void note(const member_health& health) {
    cause.set(static_cast<std::int64_t>(health.cause));
    refusing.set(health.writable ? 0 : 1);
  }
};

struct witness_counters {
  /// A `witness_state`.
  gauge state;
  /// 1 while this member commits without its peer.
  gauge alone;
  /// Compare-and-swap requests that were sent.
  counter writes;
};

/// The latest figures of the prefixes with a quota. Thread-safe.
class quota_figures {
public:
  using report = std::shared_ptr<const troupepb::ListQuotasResponse>;

  void set(report latest) {
    const std::scoped_lock lock{mutex_};
    latest_.swap(latest);
  }

  /// Null until the applier has run.
  report get() const {
    const std::scoped_lock lock{mutex_};
    return latest_;
  }

private:
  mutable std::mutex mutex_;
  report latest_;
};

/// Everything that actors count while they work. One per node, shared by those who count and those
/// who show it.
struct node_counters {
  raft_counters raft;
  storage_counters storage;
  apply_counters apply;
  read_counters reads;
  lease_counters leases;
  watch_counters watches;
  alarm_gauges alarms;
  maintenance_counters maintenance;
  health_counters health;
  witness_counters witness;
  quota_figures quotas;
  /// Never null.
  std::shared_ptr<load_tracker> load = std::make_shared<load_tracker>();
};

} // namespace troupe::metrics
