#pragma once

#include "actors/admission/fairness/fair_queue.hpp"
#include "actors/raft/core/apply_pacer.hpp"
#include "actors/raft/core/config_change.hpp"
#include "actors/raft/core/lead_lease.hpp"
#include "actors/raft/core/leadership_transfer.hpp"
#include "actors/raft/core/progress.hpp"
#include "actors/raft/core/read_rounds.hpp"
#include "actors/raft/core/role_core.hpp"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <vector>

namespace troupe::raft {

/// The rules of a member that leads (paper 5.3, 5.4, 6, 8). It gives up when it has not heard of a
/// quorum for an election timeout, when its disk has not answered for two, and when a configuration
/// without it is committed. See `leadership_transfer` for when it hands over.
class leader_core final : public role_core {
public:
  explicit leader_core(replica state);

  /// Sets the time of the next step. Without it, the leader uses no lease, and measures round trips
  /// in ticks.
  void at(time_point now) {
    time_ = now;
  }

  /// The first step: opens the term with an entry of its own, by which entries of older terms get
  /// committed and reads become possible (paper 8).
  output start();

  using role_core::on;
  output on(const request_vote& rpc);
  output on(const request_vote_reply& reply);
  output on(const append& rpc);
  output on(const append_reply& reply);
  output on(const lead_promise& promise);
  output on(const apply_progress_v1& report);
  output on(const persisted& done);
  output on(const applied& done);
  output on(const tick& passed);
  output on(const propose& request);
  output on(const forward_propose& request);
  output on(const forward_propose_v2& request);
  output on(const read_index_request& request);
  output on(const forward_read& request);
  output on(const transfer_leadership& request);
  output on(const begin_stop& order);
  output on(const stop_notice_v1& notice);
  output on(const link_probe_v1& probe);
  output on(const link_lost& link);
  output on(const link_found& link);
  output on(const snapshot_result& result);
  output on(const log_read& found);
  output on(const witness_response& response);

  /// The other members, and those that left and have yet to hear so.
  const std::map<member_id, progress>& followers() const {
    return followers_;
  }

  raft_status status() const {
    auto result = status_as(raft_role::leader);
    result.delays_stop =
      state_.is_stopping() && (transfer_.is_active() || state_.witness().is_writing() || has_idle_lock());
    return result;
  }

private:
  /// A change that waits until the one before it is applied.
  struct waiting_change {
    configuration_change change;
    entry_origin origin;
  };

  struct delayed_proposal {
    proposal what;
    entry_origin origin;
    std::uint64_t arrival_tick;
  };

  leader_view view() {
    return {state_, followers_, pacer_, now_};
  }

  output finish(output&& step);
  output follow();
  /// Ends the role with a finished step; everybody who waits is told. @param repeat the next role
  /// takes the message again. @param superseded by a newer term: a transfer under way succeeds or
  /// not with whoever leads in it, and of it this member may hear first from a third one.
  output end(output step, bool repeat, bool superseded, std::string_view reason);

  // Proposals.
  void take(const std::vector<proposal>& proposals, member_id from, boot_count boot, output& step);
  bool bypasses_pacing(const proposal& what) const;
  void admit(const proposal& what, const entry_origin& origin, output& step);
  /// Appends the delayed proposals that fit now.
  void resume_delayed(output& step);
  /// Refuses those that cannot wait any longer.
  void expire_delayed(output& step);
  void refuse_delayed(const std::vector<delayed_proposal>& refused, errc why, output& step) const;
  errc refusal_of(member_id from) const;
  void turn_down(const entry_origin& origin, std::vector<std::uint64_t> counters, errc why,
                 output& step) const;
  std::size_t write_cost_of(const blob& payload, entry_kind kind = entry_kind::command) const;
  void append_to_log(entry_kind kind, const entry_origin& origin, blob payload);

  // The progress of the stores.
  void update_pace();
  /// Polls the followers that have entries to apply: regularly, and whenever pacing needs it.
  void request_progress(output& step);
  /// Informs the health monitor if this member's store alone is slow.
  void compare_stores();

  // Commit.
  /// Commits what a quorum has on disk, if it is of our term (paper 5.4.2).
  void advance_commit(output& step);
  bool has_committed_in_term() const;

  // Configurations.
  void take_change(const proposal& change, const entry_origin& origin, output& step);
  /// Whether the configuration in force may be changed now.
  bool may_change() const;
  /// Begins the next change that waits, if it may; those that cannot be made are turned down.
  void begin_waiting_change(output& step);
  /// Appends and sends a configuration that has the same members as the one in force.
  void amend_configuration(const configuration& next, output& step);
  /// Appends the same configuration with a bootstrap id, if it has none.
  void record_bootstrap_id(output& step);
  /// Gives those their vote that wait for it and have caught up, one after the other.
  void promote_who_caught_up(output& step);
  bool has_caught_up(const progress& follower) const;
  errc begin_change(const configuration_change& change, const entry_origin& origin);
  change_conditions conditions_of_change() const;
  /// Follows the configuration in force: who is new is probed from `next` on, who is not in it any
  /// more leaves.
  void meet_followers(log_index next);
  /// Leaves a joint configuration that everybody decides by (paper 6).
  void leave_joint_if_ready(output& step);
  /// A committed configuration without us ends the role.
  bool is_dismissed() const;
  /// Ends the role, and asks whoever has most of the log to go on at once.
  output make_way(output step, std::string_view reason);

  // The witness.
  /// Takes the lock if the peer has failed or stops, and releases it when the peer has caught up.
  void update_witness(output& step);
  /// A member has started or reconnected. Once another entry is committed, the record gets its
  /// index, which every copy of a data directory from before now lacks.
  void schedule_stamp();
  /// Whether this member has the lock, and its peer has every entry.
  bool has_idle_lock() const;
  /// Whether the lock was requested, and is worth staying the leader for.
  bool awaits_witness() const;

  // Time.
  time_point step_time() const {
    return time_.value_or(time_point{state_.config().tick_length * now_});
  }
  bool uses_lease() const {
    return time_ && state_.config().promised.count() > 0;
  }
  bool was_heard(const progress& follower) const;
  void measure_followers();
  /// Whether this follower is connected, and its store does not hang.
  bool is_responsive(const progress& follower) const;
  /// Whether a commit that needs this follower would not wait long.
  bool keeps_up(const progress& follower) const;
  bool hears_quorum() const;
  /// Whether a quorum still follows, and so many of its members wait for their fsyncs that no other
  /// leader could commit sooner. A follower responds to appends only after its fsync.
  bool quorum_waits_for_logs() const;
  bool disk_hangs();
  void drop_who_left();

  // Reads.
  /// Whether this member and the sender of a forwarded read are a quorum, so that it needs no
  /// round.
  bool is_quorum_with(member_id sender) const;
  void await(waiting_read read, output& step);
  /// Answers the reads whose round is complete, and begins the next round if reads wait for it.
  void serve_reads(output& step);
  void finish_read_round(output& step);
  /// Whether nobody else can have been elected by now, for a quorum has promised so.
  bool is_unrivalled() const;
  void answer(const waiting_read& read, errc error, log_index index, output& step) const;

  // Replication.
  /// Sends what the follower lacks, if it may be sent anything now.
  void replicate_to(member_id id, progress& follower, output& step);
  /// Followers apply as soon as they know that they may: sends the commit index if it is news.
  void tell_commit_to(member_id id, progress& follower, output& step);
  /// Sends an append to everyone, with entries where it may carry some.
  void speak_to_all(output& step);
  log_index last_to_send(const progress& follower) const;
  append append_for(progress& follower);
  std::size_t append_bytes_for(const progress& follower) const;
  /// The entry right before the next one to send, if its term is known without the disk.
  std::optional<entry_id> known_before_next(const progress& follower) const;
  /// An append behind `prev`, which the follower is thought to hold.
  append append_of(progress& follower, entry_id prev, std::vector<entry> entries);
  /// Whether the next entry to send is not in memory any more.
  bool lacks_entries_for(const progress& follower) const;
  /// Whether it would be of use to read them, or to make a snapshot. Who is not there could take
  /// neither.
  bool may_catch_up(const progress& follower) const;
  /// Asks the disk for the next entries, if they could leave now and are not asked for already.
  void read_for(member_id id, progress& follower, output& step);
  /// @param log_begin entries up to here are on our disk no more: the snapshot has to hold them.
  void want_snapshot_for(member_id id, progress& follower, log_index log_begin, output& step);
  /// Entries behind it are kept on disk, for those who lag behind or get a snapshot.
  log_index kept_behind() const;

  member_id self_;
  flight_limits limits_;
  std::map<member_id, progress> followers_;
  /// In ticks, since the role began.
  std::uint64_t now_ = 0;
  unsigned since_heartbeat_ = 0;
  apply_pacer pacer_;
  /// Proposals that wait for the pacer. Members take turns. When it is full, the member with the
  /// most in it is refused.
  fair_queue<delayed_proposal> delayed_;
  read_rounds reads_;
  std::optional<time_point> time_;
  lead_lease lease_;
  /// In order; at most `max_waiting_changes`.
  std::deque<waiting_change> changes_;
  /// The origin of the entry that ends a pair's joint configuration. The client gets its response
  /// with that entry, because a removed member is listed until then.
  std::optional<entry_origin> joint_origin_;
  /// The epoch that this member started as the only voter.
  entry_id lone_epoch_;
  /// See `schedule_stamp`: the index, and the earliest tick.
  log_index stamp_mark_;
  std::uint64_t stamp_at_ = 0;
  leadership_transfer transfer_;
  /// The newest write that the disk has answered, and since when it has not answered the next.
  std::uint64_t disk_answered_ = 0;
  unsigned disk_silent_ = 0;
};

} // namespace troupe::raft
