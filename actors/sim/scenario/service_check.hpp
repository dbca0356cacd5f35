#pragma once

#include "actors/sim/scenario/rpc_client.hpp"

#include <cstdint>
#include <map>
#include <memory>
#include <set>

namespace troupe::sim {

/// Checks four times a second that load takes no quorum out of service, and reports a violation to
/// the cluster:
/// - A majority accepts a linearizable get at once, and one answers it within 4 s, with retries.
/// - A majority has an open watch that requires a leader. An ended watch is reopened.
/// - The leader changes only if its CPU was recently at least 2.5 times as slow as a quorum's.
class service_check {
public:
  struct counts {
    std::uint64_t refused_gets = 0;
    std::uint64_t timed_out_gets = 0;
    std::uint64_t ended_watches = 0;
    std::uint64_t leader_changes = 0;
  };

  /// Both outlive the check.
  service_check(cluster& members, rpc_client& rpc) : cluster_(members), rpc_(rpc) {}

  /// Checks now, and then periodically.
  void run();

  const counts& seen() const {
    return seen_;
  }

private:
  /// One get for each member, begun at the same moment.
  struct get_round {
    std::size_t served = 0;
    /// First attempts only.
    std::size_t refused = 0;
    bool is_over = false;
  };

  bool is_majority(std::size_t members) const {
    return members > cluster_.size() / 2;
  }

  void check_gets();
  void get(node_number node, const std::shared_ptr<get_round>& round, bool is_first);
  void check_watches();
  void check_leader();

  cluster& cluster_;
  rpc_client& rpc_;
  counts seen_;
  std::set<node_number> watching_;
  bool has_begun_ = false;
  node_number leader_ = 0;
  std::uint64_t elections_ = 0;
  /// Until when each member has a reason to hand over.
  std::map<node_number, sim_time> slow_until_;
};

} // namespace troupe::sim
