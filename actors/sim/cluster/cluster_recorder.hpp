#pragma once

#include "actors/sim/cluster/fault_script.hpp"
#include "actors/sim/cluster/letters.hpp"
#include "actors/sim/core/trace.hpp"

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>

namespace troupe::sim {

/// Turns what happens in a simulated cluster into timeline events. It has no effect on the run, and
/// does nothing unless the trace keeps events.
class cluster_recorder {
public:
  struct raft_view {
    raft_role role = raft_role::follower;
    term_t term;
    node_number leader = 0;
    log_index commit;
  };

  enum class fate : std::uint8_t { delivered, link_cut, dropped, receiver_down, refused };

  /// `now` is the stage's time. Both arguments outlive the recorder.
  cluster_recorder(trace& log, const sim_time& now) : trace_(log), now_(now) {}

  void message(node_number from, node_number to, sim_time sent, const letter& what, fate outcome);

  /// Records the view if it has changed. A change of the commit index alone is background.
  void state(node_number node, const raft_view& view);

  void stopped(node_number node, std::string_view how);
  /// Records nothing for a node's first start.
  void started(node_number node);
  /// Each records only a change.
  void paused(node_number node);
  void resumed(node_number node);

  void note(node_number node, std::string_view text);

  /// For `strand`, `what.node` is the leader that it hits.
  void injected(const fault& what, unsigned machines);
  void healed();

private:
  bool is_routine(node_number from, node_number to, const letter& what, fate outcome);
  void add(trace_event::type kind, node_number node, std::string_view text,
           bool background = false);

  trace& trace_;
  const sim_time& now_;
  std::map<node_number, raft_view> views_;
  std::set<node_number> stopped_;
  std::set<node_number> paused_;
  /// The term and the fate of the last append on each link.
  std::map<std::pair<node_number, node_number>, std::pair<term_t, fate>> last_appends_;
};

} // namespace troupe::sim
