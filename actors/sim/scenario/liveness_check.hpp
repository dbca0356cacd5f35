#pragma once

#include "actors/sim/cluster/cluster.hpp"
#include "actors/sim/scenario/clients.hpp"

#include <cstdint>
#include <map>
#include <vector>

namespace troupe::sim {

/// Checks that a connected majority of healthy voters applies a new write within a bound, whatever
/// is wrong with the other members meanwhile. One member of a pair counts as a majority while it
/// can get the witness's lock. Slow logs lengthen the bound. Reports a violation to the cluster.
class liveness_check {
public:
  /// Both outlive the check.
  liveness_check(cluster& members, clients& writers) : cluster_(members), clients_(writers) {}

  /// Checks now, and periodically before `end`.
  void run_until(sim_time end);

  /// For how long `member` has been in such a majority together with the leader.
  sim_time connected_for(node_number member) const;

  /// Whether a call of `clients::put_once` is in flight.
  bool is_writing() const {
    return writing_;
  }

private:
  using majority = std::vector<node_number>;

  struct progress {
    std::int64_t revision = 0;
    /// Set only while any entry counts as progress.
    log_index applied = {};
    sim_time at{0};
    /// The slowest write of the members' logs since then.
    sim_time slow_write{0};
  };

  std::vector<majority> healthy_majorities();
  sim_time slowest_write(const majority& members) const;
  void check(const majority& members, const progress& last);

  cluster& cluster_;
  clients& clients_;
  /// Of the majorities that have been healthy since `progress::at`.
  std::map<majority, progress> progress_;
  std::map<node_number, sim_time> connected_since_;
  sim_time checked_at_{0};
  bool writing_ = false;
  std::size_t writes_ = 0;
};

} // namespace troupe::sim
