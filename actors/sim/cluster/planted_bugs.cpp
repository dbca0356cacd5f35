#include "actors/sim/cluster/planted_bugs.hpp"

#include <algorithm>
#include <array>

namespace troupe::sim {

namespace {

constexpr std::array bugs{
  bug_entry{planted_bug::vote_before_durable, "vote_before_durable", 'A',
            "a member sends its vote and term before they are synced"},
  bug_entry{planted_bug::ack_before_durable, "ack_before_durable", 'A',
            "entries are acknowledged before they are on disk"},
  bug_entry{planted_bug::forget_vote, "forget_vote", 'A', "a member loses its vote on restart"},
  bug_entry{planted_bug::vote_twice, "vote_twice", 'A',
            "a member votes for every candidate in a term"},
  bug_entry{planted_bug::count_refusals, "count_refusals", 'A',
            "a candidate counts refused votes, too"},
  bug_entry{planted_bug::count_pre_votes, "count_pre_votes", 'A',
            "a candidate counts granted pre-votes as votes"},
  bug_entry{planted_bug::commit_on_receipt, "commit_on_receipt", 'A',
            "a leader marks entries as committed when it sends them"},
  bug_entry{planted_bug::commit_with_minority, "commit_with_minority", 'A',
            "a leader commits entries that only one follower has", 5},
  bug_entry{planted_bug::count_old_terms, "count_old_terms", 'A',
            "a leader commits entries of older terms once a majority has them"},
  bug_entry{planted_bug::obey_old_leader, "obey_old_leader", 'A',
            "a follower accepts entries from leaders of older terms"},
  bug_entry{planted_bug::cut_by_old_append, "cut_by_old_append", 'A',
            "a late or duplicate append truncates the log after its last entry"},
  bug_entry{planted_bug::ignore_health, "ignore_health", 'A',
            "a leader whose store hangs keeps leading"},
  bug_entry{planted_bug::read_without_round, "read_without_round", 'B',
            "a leader serves reads without confirming its leadership"},
  bug_entry{planted_bug::stretch_lease, "stretch_lease", 'B',
            "a leader uses its read lease for ten times its duration"},
  bug_entry{planted_bug::reuse_read_id, "reuse_read_id", 'B',
            "a follower uses the same ID for every ReadIndex request"},
  bug_entry{planted_bug::read_before_apply, "read_before_apply", 'B',
            "reads do not wait until their index is applied"},
  bug_entry{planted_bug::count_learners, "count_learners", 'C',
            "a learner's acknowledgement counts toward the quorum"},
  bug_entry{planted_bug::count_removed, "count_removed", 'C',
            "a removed member's acknowledgement counts toward the quorum"},
  bug_entry{planted_bug::half_of_joint, "half_of_joint", 'C',
            "a joint configuration needs only the quorum of its new half"},
  bug_entry{planted_bug::late_configuration, "late_configuration", 'C',
            "a leader uses the old configuration until the new one is committed"},
  bug_entry{planted_bug::hasty_changes, "hasty_changes", 'C',
            "a leader starts a configuration change before the previous one is committed"},
  bug_entry{planted_bug::heed_removed, "heed_removed", 'C',
            "members vote for a removed member although they have a leader"},
  bug_entry{planted_bug::old_snapshot, "old_snapshot", 'D',
            "a member sends its first snapshot as the newest one"},
  bug_entry{planted_bug::snapshot_keeps_members, "snapshot_keeps_members", 'D',
            "a member keeps its old configuration when it installs a snapshot"},
  bug_entry{planted_bug::snapshot_without_leases, "snapshot_without_leases", 'D',
            "a member drops the leases of a snapshot that it installs"},
  bug_entry{planted_bug::cut_unflushed_log, "cut_unflushed_log", 'D',
            "the log is truncated up to the applied index before the store is flushed"},
  bug_entry{planted_bug::half_snapshot, "half_snapshot", 'D',
            "a member installs only half of a snapshot's keys"},
  bug_entry{planted_bug::skip_sync, "skip_sync", 'E', "one fsync in four does nothing"},
  bug_entry{planted_bug::skip_directory_sync, "skip_directory_sync", 'E',
            "directories are never synced"},
  bug_entry{planted_bug::swallow_sync_error, "swallow_sync_error", 'E',
            "a failed fsync is treated as successful"},
  bug_entry{planted_bug::forget_boot, "forget_boot", 'E', "the boot count is 1 at every start"},
  bug_entry{planted_bug::lose_batch, "lose_batch", 'E',
            "the store loses one batch at a crash and keeps those after it"},
  bug_entry{planted_bug::repeat_apply, "repeat_apply", 'E',
            "after a crash the store keeps its data but loses its applied index"},
  bug_entry{planted_bug::apply_before_commit, "apply_before_commit", 'E',
            "entries are applied once synced, before they are committed"},
  bug_entry{planted_bug::wrong_clock, "wrong_clock", 'F',
            "leases expire by the wall clock instead of a monotonic clock"},
  bug_entry{planted_bug::lease_without_round, "lease_without_round", 'F',
            "a leader answers lease requests without confirming its leadership"},
  bug_entry{planted_bug::forget_leases, "forget_leases", 'F', "a restart forgets all leases"},
  bug_entry{planted_bug::lose_expiry, "lose_expiry", 'F',
            "one lease expiry proposal in four is lost and never retried"},
  bug_entry{planted_bug::revoke_leaves_keys, "revoke_leaves_keys", 'F',
            "revoking a lease does not delete its keys"},
  bug_entry{planted_bug::skip_watch_events, "skip_watch_events", 'G',
            "watches miss the first changes of a new term"},
  bug_entry{planted_bug::repeat_watch_events, "repeat_watch_events", 'G',
            "a watch receives some events twice"},
  bug_entry{planted_bug::split_revision, "split_revision", 'G',
            "the events of one revision arrive in two responses"},
  bug_entry{planted_bug::progress_ahead, "progress_ahead", 'G',
            "a progress notification is ahead of the events delivered"},
  bug_entry{planted_bug::header_ahead, "header_ahead", 'G',
            "a catch-up is split into responses that all have the store's revision"},
  bug_entry{planted_bug::resume_misses_deletions, "resume_misses_deletions", 'G',
            "a resumed watch ignores tombstones when it checks whether its keys have changed"},
  bug_entry{planted_bug::lose_history, "lose_history", 'G',
            "the history lacks the changes of one revision in sixteen"},
  bug_entry{planted_bug::drop_tombstone, "drop_tombstone", 'H',
            "one deletion in sixteen deletes nothing"},
  bug_entry{planted_bug::half_txn, "half_txn", 'H',
            "one transaction in eight writes its first key only"},
  bug_entry{planted_bug::skip_apply, "skip_apply", 'H',
            "a member skips one command in two hundred"},
  bug_entry{planted_bug::duplicate_proposal, "duplicate_proposal", 'H',
            "one proposal in twenty is submitted twice"},
  bug_entry{planted_bug::forward_twice, "forward_twice", 'H',
            "a peer link resends proposals that it has already forwarded"},
  bug_entry{planted_bug::repeat_at_election, "repeat_at_election", 'H',
            "a member repeats its open writes in a new term without waiting for their outcome"},
  bug_entry{planted_bug::give_up_at_election, "give_up_at_election", 'H',
            "a member fails the writes that the previous leader has lost"},
  bug_entry{planted_bug::skip_barrier, "skip_barrier", 'H',
            "a write that is lost on its way to the leader is never repeated in that term"},
  bug_entry{planted_bug::skip_apply_check, "skip_apply_check", 'I',
            "the permissions of writes are checked at admission but not at apply"},
  bug_entry{planted_bug::skip_read_check, "skip_read_check", 'I',
            "readers do not check permissions"},
  bug_entry{planted_bug::pace_by_leader, "pace_by_leader", 'J',
            "a leader assumes that its followers have applied every committed entry"},
  bug_entry{planted_bug::stay_throttled, "stay_throttled", 'J',
            "after the first refused write, a leader ignores most of its followers' progress"},
  bug_entry{planted_bug::stale_takes_lock, "stale_takes_lock", 'K',
            "a stale member of a pair wins the witness's lock although its peer holds it", 2},
  bug_entry{planted_bug::release_early, "release_early", 'K',
            "a member of a pair releases the witness's lock before its peer has caught up", 2},
  bug_entry{planted_bug::recreate_record, "recreate_record", 'K',
            "a member of a pair recreates a missing witness record without its peer", 2},
};

} // namespace

std::span<const bug_entry> planted_bugs() {
  return bugs;
}

planted_bug parse_planted_bug(std::string_view name) {
  auto found = std::ranges::find(bugs, name, &bug_entry::name);
  if (found != bugs.end())
    return found->bug;
  std::string all;
  for (const auto& each : bugs)
    all += (all.empty() ? "" : ", ") + std::string{each.name};
  throw unknown_bug{"unknown bug '" + std::string{name} + "'; expected one of " + all};
}

} // namespace troupe::sim
