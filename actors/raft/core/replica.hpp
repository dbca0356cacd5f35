#pragma once

#include "actors/raft/core/health_monitor.hpp"
#include "actors/raft/core/log_view.hpp"
#include "actors/raft/core/quorum.hpp"
#include "actors/raft/core/tail_guard.hpp"
#include "actors/raft/core/transfer_backoff.hpp"
#include "actors/raft/core/witness_lock.hpp"
#include "messages/features.hpp"
#include "messages/membership.hpp"
#include "messages/raft.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <random>
#include <vector>

namespace troupe::raft {

struct output;

/// What a member is told about itself and its cluster at launch.
struct core_config {
  /// Never 0.
  member_id id;
  /// A follower waits between one and two of these for a leader before it campaigns; at least 1.
  unsigned election_timeout_ticks = 10;
  /// A leader speaks at least this often; at least 1 and below `election_timeout_ticks`.
  unsigned heartbeat_ticks = 1;
  /// Ask whether an election can be won before the term is raised for it (thesis 9.6).
  bool pre_vote = true;
  /// The first election timeout is two heartbeats and its random part.
  bool shortens_first_timeout = false;
  /// What a follower promises its leader from each append on: for so long it elects nobody else. A
  /// leader whose quorum promises so serves reads without a round (thesis 6.4.1). Not above
  /// `election_timeout_ticks` less one, since the first tick may come at once; 0: no promises.
  std::chrono::nanoseconds promised{0};
  /// A leader keeps applied entries in memory for slow followers within this many bytes, and reads
  /// older ones from the disk. Entries that no follower needs are kept within a sixteenth of it.
  std::size_t log_tail_bytes = 16 << 20;
  /// One append carries at most this much, unless a single entry is larger.
  std::size_t append_bytes = 512 << 10;
  /// Appends to one follower that may be unanswered at a time.
  std::size_t appends_in_flight = 64;
  /// ... and their bytes, if the link delivers that many in half a `time_unit`; the last one may go
  /// beyond.
  std::size_t bytes_in_flight = 8 << 20;
  /// Both limits grow with a follower's round trip (see `progress`), the bytes up to this.
  std::size_t distant_bytes_in_flight = 0;
  /// While more than this waits to be applied, a follower acknowledges only what it has applied, so
  /// that its leader sends no more.
  std::size_t unapplied_bytes = 64 << 20;
  /// Reads that may wait at a leader; more are refused.
  std::size_t waiting_reads = 10'000;
  std::size_t max_learners = 1;
  /// Refuse configuration changes that endanger the quorum.
  bool strict_reconfig_check = true;
  /// This member waits for a state from another one. Its log is as good as ever, so it votes and
  /// acknowledges entries. It campaigns later than anybody else would, since the others may need
  /// entries that it alone has; if it is elected it hands over as soon as somebody has them.
  bool lacks_state = false;
  /// Becomes the cluster's bootstrap id if this member leads while the cluster has none.
  bootstrap_id drawn_bootstrap_id;
  std::chrono::milliseconds tick_length{100};
  /// If set, selects the commands that may overtake delayed proposals and fill a second window.
  bool (*has_priority)(const blob& command) = nullptr;
  /// If set, estimates the work of a command. Else that is its size plus `operation_cost`.
  std::size_t (*write_cost)(const blob& command) = nullptr;
  /// See `configured_member::announced_priority`.
  std::uint32_t leader_priority = default_leader_priority;
  /// The first wait of `transfer_backoff`.
  unsigned transfer_wait_ticks = 100;
  bool has_witness = false;

  /// The unit of the targets of pacing and of the health monitor's thresholds.
  std::chrono::milliseconds time_unit() const {
    return std::max<std::chrono::milliseconds>(tick_length * election_timeout_ticks,
                                               std::chrono::seconds{1});
  }

  unsigned time_unit_ticks() const {
    return static_cast<unsigned>(time_unit() / tick_length);
  }
};

/// What a member finds on its disk when it starts.
struct recovered_state {
  /// `boot` is already raised and synced.
  hard_state hard;
  entry_id before_first;
  /// Everything the log holds behind `before_first`.
  std::vector<entry> entries;
  /// What the state machine has applied; in the log, or `before_first`.
  entry_id applied;
  /// As of `applied`; without members if there is none yet, then every entry that the log still
  /// holds is asked for one.
  configuration membership;
  std::optional<witness_memory> witness = {};
  tail_guard tail = {};
};

enum class stop_phase : std::uint8_t {
  running,
  /// The member stops once a leader has confirmed that it can continue without it.
  announcing,
  confirmed,
};

/// A configuration, and the entry that brought it.
struct known_configuration {
  /// 0: it came with the state.
  log_index at;
  configuration what;
  electorate voters;
};

/// What a member knows in every role, and hands from role to role (paper figure 2, "state on all
/// servers"). It collects what a step changes; `finish` turns that into the step's output.
///
/// before_first <= applied <= delivered <= min(commit, durable), and commit, durable <= last.
class replica {
public:
  replica() = default;

  /// @throws invariant_error if the recovered parts do not fit together.
  replica(core_config config, recovered_state found, std::uint64_t seed);

  const core_config& config() const {
    return config_;
  }

  member_id id() const {
    return config_.id;
  }

  const hard_state& hard() const {
    return hard_;
  }

  term_t term() const {
    return hard_.term;
  }

  const log_view& log() const {
    return log_;
  }

  /// Highest index known to be committed; never falls.
  log_index commit_index() const {
    return commit_;
  }

  /// Everything up to here is in our log on our disk. Falls when entries are overwritten.
  log_index durable_index() const {
    return durable_;
  }

  /// The last entry that is both committed and on this member's disk.
  log_index durable_commit() const {
    return std::min(commit_, durable_);
  }

  /// Everything up to here was handed to the applier.
  log_index delivered_index() const {
    return delivered_;
  }

  log_index applied_index() const {
    return applied_;
  }

  /// The applier's latest report.
  const applied& store() const {
    return store_;
  }

  /// Returns this member's progress, as it is reported to a leader.
  apply_progress_v1 apply_progress() const {
    return {.from = config_.id,
            .applied = applied_,
            .busy_ns = static_cast<std::uint64_t>(store_.busy.count()),
            .quarantined = config_.lacks_state};
  }

  /// Whether entries come faster than they are applied here, so that memory fills with them. Those
  /// that are not committed yet are no reason: they may wait for the very answers that would be
  /// held back.
  bool is_overrun() const {
    return applied_ < commit_index()
           && log_.bytes() > config_.log_tail_bytes + config_.unapplied_bytes;
  }

  /// Number of the newest write that was asked for, or will be by this step.
  std::uint64_t batch() const {
    return batch_ + (unwritten() ? 1 : 0);
  }

  /// Every write up to this one is on disk.
  std::uint64_t durable_batch() const {
    return durable_batch_;
  }

  /// The configuration in force: the newest one in the log, committed or not (thesis 4.1).
  const known_configuration& membership() const {
    return memberships_.back();
  }

  /// The voters that decide now: without the peer, while this member of a pair acts alone.
  const electorate& voters() const {
    return witness_.is_alone() ? witness_.lone_voters() : membership().voters;
  }

  bool is_voter() const {
    return voters().contains(config_.id);
  }

  /// Also who is not in the configuration in force campaigns while that is not known to be
  /// committed: the entry may be on its disk alone, and nobody else can win (thesis 4.2.2).
  bool may_campaign() const;

  /// Whether this member alone is a quorum.
  bool is_only_voter() const;

  /// The leader of the present term; 0 while it is not known, or not to be relied on.
  member_id leader() const {
    return leader_;
  }

  health_monitor& health() {
    return health_;
  }

  const health_monitor& health() const {
    return health_;
  }

  witness_lock& witness() {
    return witness_;
  }

  const witness_lock& witness() const {
    return witness_;
  }

  tail_guard& tail() {
    return tail_;
  }

  /// The entry that a candidate's log must reach for this member's vote; see `tail_guard`.
  entry_id required_of_candidate() const {
    return tail_.required(log_.last());
  }

  bool is_stopping() const {
    return stop_ != stop_phase::running;
  }

  stop_phase stop() const {
    return stop_;
  }

  /// Takes the order to stop. A removed member gives up the witness's lock for good.
  void on(const begin_stop& order, stop_phase next);

  void set_stop(stop_phase next) {
    stop_ = next;
  }

  /// Tries to continue without the peer. A member that cannot serve, or is stopping, leaves a free
  /// lock to its peer.
  void try_to_act_alone();

  /// Returns whether a candidate or pre-candidate acts alone, and tries to if its peer is silent.
  /// @param waited the ticks since it asked for votes.
  bool campaigns_alone(unsigned waited);

  transfer_backoff& backoff() {
    return backoff_;
  }

  /// Returns a proposal with this member's own priority setting, once per election timeout while
  /// the configuration lacks it. Call it once per tick.
  std::optional<propose> priority_announcement();

  /// Ticks until this member may elect somebody: it has promised so, or may have before it started.
  unsigned bound_ticks() const {
    return bound_ticks_;
  }

  /// From now on, if it promises anything.
  void bind() {
    if (config_.promised.count() > 0)
      bound_ticks_ = config_.election_timeout_ticks;
  }

  /// Whom it was promised to does not want it any more.
  void release() {
    bound_ticks_ = 0;
  }

  /// In every role that lasts. When nothing was written for three election timeouts, the disk
  /// learns which entries are committed, and that no others were: a member that starts alone later
  /// can tell what it had applied (checklist 23).
  void on_tick();

  /// There is one leader per term. @throws invariant_error if another one was known.
  void follow(member_id leader);

  void forget_leader() {
    leader_ = {};
  }

  /// Moves to a newer term, in which nobody has our vote yet and no leader is known.
  void adopt(term_t newer);

  /// At most one candidate per term gets our vote (paper 5.2).
  void vote_for(member_id candidate);

  /// The entry follows the log's last. A configuration is in force from here on; its payload is
  /// well formed.
  void append(entry next);

  /// Cuts the log at a conflict with its leader's (paper 5.3); an entry in place of `first` is
  /// appended in the same step. The configuration before those that go is in force again. @throws
  /// invariant_error if a committed entry would go.
  void cut_from(log_index first);

  /// Raises the commit index to `index`, never beyond the log's end.
  void commit_to(log_index index);

  /// A write is on disk (checklist 6: a late answer for entries that were overwritten meanwhile
  /// moves nothing).
  void on_persisted(const persisted& done);

  /// Records the state machine's progress, and drops applied entries from memory. Followers still
  /// need those after `kept_behind`.
  void on_applied(const applied& done, log_index kept_behind = {~std::uint64_t{0}});

  /// Lets storage release what is flushed, but for what followers need behind `kept_behind`.
  void release_flushed(log_index kept_behind = {~std::uint64_t{0}});

  /// An election timeout drawn for this wait: in [election_timeout_ticks, 2 *
  /// election_timeout_ticks) (paper 5.2), four times that without a state; 1 for an only voter that
  /// follows nobody: it has nobody to wait for.
  unsigned draw_election_timeout();

  /// The ticks that this member waits beyond its election timeout, so that healthy ones go first.
  unsigned campaign_delay() const {
    return health_.defers_campaign() && !is_only_voter() ? 4 * config_.election_timeout_ticks : 0;
  }

  /// The ticks by which an election that is under way may exceed the timeout. It takes two fsyncs
  /// in a row, so it grows with this member's, and with each term that commits nothing.
  unsigned election_delay() const;

  /// The pause before a follower campaigns whose link to its leader broke: from 1 to a third of
  /// election_timeout_ticks. Long enough for the others to notice as well, much shorter than
  /// waiting for a leader that may be gone.
  unsigned draw_short_pause();

  /// Completes `step` with what has to be written and what became ready for the applier.
  void finish(output& step);

private:
  bool unwritten() const {
    return hard_changed_ || !unwritten_.empty();
  }

  void recover_memberships(configuration of_state);
  /// The log ends otherwise now.
  void unsettle();
  /// Whether what this member has ever applied is committed as far as it knows now.
  bool knows_what_was_applied() const;
  /// Notes the configuration that this entry may bring.
  void learn(const entry& next);
  void announce(output& step);

  core_config config_;
  health_monitor health_{config_.id, config_.tick_length, config_.election_timeout_ticks,
                         config_.time_unit()};
  witness_lock witness_;
  tail_guard tail_;
  transfer_backoff backoff_{config_.transfer_wait_ticks};
  unsigned unannounced_ticks_ = 0;
  /// The terms in which this member has voted since an entry was last committed in its own term.
  unsigned unfinished_terms_ = 0;
  stop_phase stop_ = stop_phase::running;
  hard_state hard_;
  log_view log_;
  /// Ascending, never empty: the newest committed configuration and those of the log behind it.
  std::vector<known_configuration> memberships_;
  member_id leader_;
  log_index commit_;
  log_index durable_;
  log_index delivered_;
  log_index applied_;
  applied store_;
  entry_id flushed_;
  /// What storage was told last.
  release_log released_;
  std::uint64_t batch_ = 0;
  std::uint64_t durable_batch_ = 0;
  /// The newest write that replaces entries of earlier ones: before it is on disk, answers to
  /// earlier writes say nothing about what the log will hold.
  std::uint64_t cut_batch_ = 0;
  std::mt19937_64 chance_;
  unsigned bound_ticks_ = 0;
  /// The last entry that an earlier run may have applied; none if the disk tells how far that came.
  entry_id maybe_applied_;
  /// Ticks since an entry came or went.
  unsigned quiet_ticks_ = 0;
  /// The write after which the disk is not settled any more, or at a later entry: committed entries
  /// are not applied before.
  std::uint64_t settling_batch_ = 0;

  /// Which state of `memberships_` was announced: it changes with every entry that comes or goes.
  std::uint64_t membership_changes_ = 0;
  std::uint64_t announced_changes_ = 0;
  bool announced_committed_ = false;

  // Of the present step.
  bool hard_changed_ = false;
  std::vector<entry> unwritten_;
  std::optional<release_log> to_release_;
};

} // namespace troupe::raft
