#pragma once

#include "messages/blob.hpp"
#include "messages/clock.hpp"
#include "messages/features.hpp"
#include "messages/membership.hpp"
#include "messages/raft.hpp"

#include <cstdint>
#include <optional>
#include <set>
#include <vector>

namespace troupe::apply {

/// Tracks the cluster feature level and the bootstrap id, and decides when to raise the
/// level. Pure: no I/O, no clock.
class feature_tracker {
public:
  feature_tracker() = default;

  /// @param stored the id in the data directory, which the state may not have reached yet.
  feature_tracker(member_id self, bootstrap_id stored);

  void on(const configuration& members);
  void on(peer_features announced);

  /// The state has reached `upto` and has this level.
  void on_applied(entry_id upto, std::uint32_t level);

  const feature_status& status() const {
    return status_;
  }

  /// Returns the command that raises the level, if one is due. It is repeated once a second, since
  /// a proposal may be lost.
  std::optional<blob> proposal(const raft_status& raft, time_point now);

private:
  void update();
  /// Returns the level that this member should raise the cluster to, or 0.
  std::uint32_t wanted_level(const raft_status& raft) const;

  member_id self_;
  feature_status status_;
  std::vector<member_id> members_;
  std::set<member_id> voters_;
  peer_features announced_;
  term_t applied_term_;
  std::uint32_t proposed_level_ = 0;
  time_point next_proposal_ = time_point::min();
};

} // namespace troupe::apply
