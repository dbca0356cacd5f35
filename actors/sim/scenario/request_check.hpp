#pragma once

#include "actors/sim/cluster/cluster.hpp"

#include <cstddef>
#include <functional>
#include <map>
#include <string>
#include <vector>

namespace troupe::sim {

/// Follows each request to its end, also after its client has stopped waiting, and reports these
/// violations to the cluster:
/// - A request is committed twice, or is committed and refused as not applied.
/// - A request fails because the leader changed.
/// - A request stays open or is refused, although its member has long been connected to a leader
///   and a quorum.
class request_check final : public cluster_users {
public:
  /// `members` outlives the check.
  /// @param connected_for see `liveness_check::connected_for`.
  request_check(cluster& members, std::function<sim_time(node_number)> connected_for);

  /// Registers a call. Returns an unknown field for its body, which identifies it in the log.
  std::string begin(call_id call, node_number to);

  /// The client has canceled the call, so no response is due.
  void cancel(call_id call) {
    open_.erase(call);
  }

  /// Checks the open requests now, and periodically before `end`.
  void run_until(sim_time end);

  void answered(node_number from, const rpc_answers& answers) override;
  void started(node_number) override {}
  void ended(node_number node) override;
  void applied(node_number) override {}

private:
  struct request {
    node_number node = 0;
    sim_time begun_at{0};
    bool is_committed = false;
    bool is_refused = false;
  };

  void on_commit(const entry& what);
  void report(std::size_t number, const std::string& what);

  cluster& cluster_;
  std::function<sim_time(node_number)> connected_for_;
  std::vector<request> requests_;
  /// Positions in `requests_`.
  std::map<call_id, std::size_t> open_;
};

} // namespace troupe::sim
