#pragma once

#include "actors/raft/core/quorum.hpp"
#include "messages/witness.hpp"

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

namespace troupe::raft {

/// What a step asks of its host for the witness. Each field is set only if there is news.
struct witness_output {
  std::optional<witness_request> request;
  /// To be stored for the next start. Nothing waits for that: it only helps to detect a rollback.
  std::optional<witness_memory> seen;
  std::optional<witness_state> state;
  /// If not empty, replaces the explanation of `state`.
  std::string error;
  /// Whether new writes are on one disk: the member holds the lock, or awaits its second voter.
  std::optional<bool> is_alone;
};

/// One member's view of the lock at the witness of a pair; docs/internals/design.md has the rules.
/// The roles decide when to take and release it, and repeat their calls at every tick. Pure.
class witness_lock {
public:
  /// For a member without a witness.
  witness_lock() = default;

  /// @param stored the last `witness_output::seen` of an earlier run.
  witness_lock(member_id self, unsigned election_timeout_ticks,
               std::optional<witness_memory> stored);

  /// Takes the configuration in force. A lock of another epoch is void.
  void configure(const configuration& members);

  /// Reads the record from time to time.
  void on_tick();

  /// Ignores all but the response to the newest request. @param last the end of this member's log.
  void on(const witness_response& response, log_index last);

  /// The other member of the pair; 0 if this member has no witness or is not one of a pair.
  member_id peer() const {
    return peer_;
  }

  /// A member has sent an append as the leader, or has responded to a vote request.
  void on_contact(member_id sender) {
    if (sender == peer_)
      contact_at_ = now_;
  }

  std::uint64_t ticks_without_contact() const {
    return now_ - contact_at_;
  }

  /// Whether this member alone counts as a quorum of the pair.
  bool is_alone() const {
    return is_alone_;
  }

  /// The voters while `is_alone`.
  const electorate& lone_voters() const {
    return lone_voters_;
  }

  /// Whether the last valid record names this member. That is no permission to act alone.
  bool is_holder() const {
    return has_record() && seen_.holder == self_;
  }

  /// Whether a swap, or the read that precedes it, has had no response yet.
  bool is_writing() const {
    return pending_ == request_kind::probe || pending_ == request_kind::swap;
  }

  /// Makes `is_alone` true if this member has the lock, and else tries to take it.
  void acquire();

  /// Reads the record now, if the peer had the lock at the last read.
  void refresh();

  /// Makes `is_alone` false, and keeps the lock.
  void suspend() {
    is_alone_ = false;
  }

  /// @pre The peer has this member's term and every committed entry on its disk.
  /// @param commit an index that is committed, and on this member's disk.
  void release(log_index commit);

  /// Stores `commit` in a free record whose index is below `mark`. @pre As for `release`.
  void stamp(log_index commit, log_index mark);

  /// Never uses a record of this or an earlier epoch again, and voids one that it finds.
  void abandon(entry_id epoch);

  /// Whether the leader should start a new epoch, because the record is missing, outdated or
  /// unbound.
  bool needs_epoch() const;

  /// This member has appended the entry that starts the configured epoch.
  void on_epoch_started();

  /// Creates the record of an epoch that this member started. A second attempt could free a lock
  /// that was lost meanwhile, so there is only one. @pre The epoch's entry is on the disks of all
  /// earlier voters.
  void create_record(log_index commit);

  /// Returns null if there is no news.
  std::unique_ptr<witness_output> take_output() {
    return self_ == member_id{} ? nullptr : collect_output();
  }

  witness_state state() const;

private:
  enum class request_kind : std::uint8_t { none, read, probe, swap };

  bool has_record() const;
  bool is_replaceable() const;
  /// Returns `ready` if `found_` is valid, and else what is wrong with it.
  witness_state judge(const witness_response& response) const;
  /// Whether the response shows that the witness was restored, although its record is valid.
  bool is_restored(const witness_response& response) const;
  void store();
  void write_holder(member_id holder, log_index commit = {});
  /// Writes a record without an epoch, which no member uses and any leader may replace.
  void write_void();
  void probe();
  void send(witness_request request);
  witness_output& output();
  std::unique_ptr<witness_output> collect_output();

  member_id self_;
  member_id peer_;
  electorate lone_voters_;
  /// The first record of the configured epoch.
  witness_record initial_;
  /// The newest valid record; it may be of another epoch.
  witness_record seen_;
  witness_position position_;
  std::uint64_t stored_revision_ = 0;
  /// The record in the last response, and the verdict on that response.
  std::optional<witness_record> found_;
  std::uint64_t key_created_ = 0;
  std::uint64_t key_version_ = 0;
  witness_state verdict_ = witness_state::starting;
  std::string error_;
  /// A swap of this run took the lock, and no release was sent since. The swap has raised the
  /// generation, which voids any earlier release that is still in flight.
  bool is_held_ = false;
  bool is_alone_ = false;
  /// This member's log ends before the record's commit index, so its data is an old copy.
  bool is_behind_ = false;
  /// The key may still hold an abandoned record.
  bool must_void_ = false;
  bool awaits_second_voter_ = false;
  bool may_create_ = false;
  unsigned failed_epochs_ = 0;
  std::uint64_t last_request_ = 0;
  request_kind pending_ = request_kind::none;

  // In ticks.
  std::uint64_t timeout_ = 0;
  std::uint64_t now_ = 0;
  std::uint64_t contact_at_ = 0;
  std::uint64_t epoch_since_ = 0;
  /// Before this, the last response shows that this member can receive.
  std::uint64_t reachable_until_ = 0;
  /// The time of the next read, or the deadline of the pending request.
  std::uint64_t due_at_ = 0;
  std::uint64_t next_write_at_ = 0;
  std::uint64_t next_epoch_at_ = 0;
  std::uint64_t next_store_at_ = 0;

  std::optional<witness_output> output_;
  witness_state shown_state_ = witness_state::none;
  bool shown_alone_ = false;
};

} // namespace troupe::raft
