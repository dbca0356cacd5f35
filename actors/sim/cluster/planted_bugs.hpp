#pragma once

#include <cstdint>
#include <span>
#include <stdexcept>
#include <string>
#include <string_view>

namespace troupe::sim {

/// Mistakes that a simulation has to find: each is made by a wrapper between two parts of a node,
/// never in the parts themselves.
enum class planted_bug : std::uint8_t {
  none,
  skip_sync,
  vote_before_durable,
  ack_before_durable,
  commit_on_receipt,
  read_without_round,
  lease_without_round,
  stretch_lease,
  forget_vote,
  forget_boot,
  duplicate_proposal,
  lose_batch,
  repeat_apply,
  half_snapshot,
  old_snapshot,
  snapshot_keeps_members,
  snapshot_without_leases,
  cut_unflushed_log,
  count_learners,
  count_removed,
  half_of_joint,
  late_configuration,
  hasty_changes,
  heed_removed,
  cut_by_old_append,
  vote_twice,
  count_refusals,
  count_pre_votes,
  commit_with_minority,
  count_old_terms,
  obey_old_leader,
  reuse_read_id,
  forward_twice,
  read_before_apply,
  apply_before_commit,
  skip_directory_sync,
  swallow_sync_error,
  skip_apply,
  wrong_clock,
  forget_leases,
  lose_expiry,
  revoke_leaves_keys,
  skip_watch_events,
  repeat_watch_events,
  split_revision,
  progress_ahead,
  lose_history,
  drop_tombstone,
  half_txn,
  skip_apply_check,
  skip_read_check,
  lose_logins,
  ignore_health,
  pace_by_leader,
  stay_throttled,
  stale_takes_lock,
  release_early,
  recreate_record,
  resume_misses_deletions,
  header_ahead,
  repeat_at_election,
  give_up_at_election,
  skip_barrier,
  ignore_verdicts,
  lose_author,
};

struct bug_entry {
  planted_bug bug = planted_bug::none;
  std::string_view name;
  /// Of the checklist: A Raft, B reads, C membership, D snapshots, E durability, F leases, G
  /// watches, H transactions, I authorization, J overload, K witness, L quotas and authors.
  char section = 'A';
  std::string_view what;
  /// Members it needs to show.
  unsigned nodes = 3;
};

/// All but `none`.
std::span<const bug_entry> planted_bugs();

/// There is no bug of that name; the text lists those there are.
class unknown_bug : public std::runtime_error {
public:
  using std::runtime_error::runtime_error;
};

/// @throws unknown_bug
planted_bug parse_planted_bug(std::string_view name);

} // namespace troupe::sim
