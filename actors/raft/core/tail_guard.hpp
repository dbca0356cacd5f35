#pragma once

#include "actors/raft/core/quorum.hpp"
#include "messages/raft.hpp"

#include <algorithm>
#include <cstdint>
#include <map>

namespace troupe::raft {

/// Keeps a member whose log lost its tail from electing a leader that lacks an acknowledged entry.
/// Until its log reaches the lost entry again, the member votes as if it still had it, and does not
/// campaign. See "An unreadable tail" in docs/internals/design.md. Pure.
class tail_guard {
public:
  tail_guard() = default;

  /// @param last the highest entry that the unreadable records name.
  /// @param was_synced they are known to be damage, and not a torn write. The member then never
  /// requires less than `last`.
  tail_guard(entry_id last, bool was_synced)
      : last_(last), required_(last), was_synced_(was_synced) {}

  entry_id last() const {
    return last_;
  }

  bool was_synced() const {
    return was_synced_;
  }

  /// Returns the entry that a candidate's log must reach.
  entry_id required(entry_id log_end) const {
    return std::max(log_end, required_);
  }

  /// Notes where a candidate's log ends. Below `torn_tail_feature_level`, a pre-vote request with
  /// `transfer` set announces a torn tail.
  void on(const request_vote& rpc) {
    note_log(rpc.candidate, rpc.last, rpc.pre && rpc.transfer);
  }

  void on(const torn_tail_v1& torn) {
    note_log(torn.from, torn.last, true);
  }

  /// Call once per tick while the log ends before `last` and no leader is known. Returns whether to
  /// announce a torn tail now.
  bool on_leaderless_tick(member_id self, const electorate& voters, bool holds_witness_lock,
                          unsigned election_timeout_ticks);

private:
  struct candidate {
    entry_id last;
    std::uint64_t seen_at = 0;
    bool is_torn = false;
  };

  void note_log(member_id peer, entry_id end, bool is_torn);

  entry_id last_;
  entry_id required_;
  bool was_synced_ = false;
  std::uint64_t now_ = 0;
  /// The ticks for which the tail has looked like the result of a power cut.
  unsigned grace_ticks_ = 0;
  /// The recent candidates whose logs end before `last_`.
  std::map<member_id, candidate> shorter_;
};

} // namespace troupe::raft
