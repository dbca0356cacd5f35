#pragma once

#include "actors/raft/core/output.hpp"
#include "actors/sim/cluster/planted_bugs.hpp"
#include "actors/sim/cluster/sim_node.hpp"
#include "actors/sim/core/network.hpp"
#include "messages/rpc.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <utility>
#include <vector>

namespace troupe::sim {

/// What a bug does to messages between members and to answers for clients, on their way: as if the
/// member had said so, or had taken it for that. One for a whole cluster; remembers what it saw.
class bug_ways {
public:
  /// @param look what a node that runs knows now. @param members the newest configuration that was
  /// committed.
  bug_ways(planted_bug bug, unsigned nodes, std::function<role_view(node_number)> look,
           std::function<const configuration&()> members)
      : bug_(bug), nodes_(nodes), look_(std::move(look)), members_(std::move(members)) {}

  /// Whether there is anything to do to messages.
  bool bends_messages() const;

  void leaving(node_number from, node_number to, raft::peer_message& message);

  void arriving(node_number from, node_number to, raft::peer_message& message);

  /// What a leader takes for said by other members, too, when it hears this.
  std::vector<append_reply> implied(node_number leader, const raft::peer_message& heard);

  /// Whether members listen to those that were removed.
  bool heeds_removed() const {
    return bug_ == planted_bug::heed_removed;
  }

  /// Whether links may double what must come once.
  bool repeats_proposals() const {
    return bug_ == planted_bug::forward_twice;
  }

  void answering(node_number from, rpc_answers& answers);

private:
  void raise_commit(node_number from, append& rpc);
  log_index matched_by(node_number leader, term_t term, unsigned others) const;
  void grant_again(node_number from, node_number to, request_vote_reply& reply);
  bool skips(node_number from);
  log_index counted_for(const raft::replica& leader, const append_reply& reply);

  planted_bug bug_;
  unsigned nodes_;
  std::function<role_view(node_number)> look_;
  std::function<const configuration&()> members_;
  /// What a leader was told by each of the others.
  std::map<std::pair<node_number, term_t>, std::map<node_number, log_index>> matches_;
  /// What each member has acknowledged to the leader of a term.
  std::map<term_t, std::map<member_id, log_index>> acknowledged_;
  /// By voter and candidate.
  std::map<std::pair<node_number, node_number>, request_vote> asked_;
  std::map<node_number, std::uint64_t> newest_read_;
  std::map<node_number, term_t> answered_in_;
  bool was_overloaded_ = false;
  /// Counts each follower's progress reports.
  std::map<node_number, std::uint64_t> reports_;
};

} // namespace troupe::sim
