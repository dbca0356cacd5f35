#pragma once

#include "actors/raft/core/candidate_core.hpp"
#include "actors/raft/core/follower_core.hpp"
#include "actors/raft/core/leader_core.hpp"
#include "actors/raft/core/learner_core.hpp"
#include "actors/raft/core/output.hpp"
#include "actors/raft/core/pre_candidate_core.hpp"
#include "actors/raft/handles.hpp"
#include "actors/raft/member.hpp"
#include "actors/raft/reporter.hpp"
#include "actors/raft/role.hpp"

#include <memory>
#include <optional>
#include <utility>
#include <variant>

namespace troupe::raft {

/// What member starts a role with.
struct role_launch {
  member_actor member;
  handles out;
  peer_table peers;
  role_change start;
};

/// The world of a role: its member, and the actors that the member was told of.
class role_effects final : public effects {
public:
  role_effects(role_actor::pointer self, const role_launch& launch);

  void reach_by(peer_table peers) {
    peers_ = std::move(peers);
  }

  void send(member_id to, peer_message message) override;
  void write(persist batch) override;
  void read(read_log wanted) override;
  void release(release_log needless) override;
  void commit(std::vector<entry> entries) override;
  void refuse(propose_refused refused) override;
  void answer(read_index_reply reply) override;
  void answer(transfer_reply reply) override;
  void want_snapshot(snapshot_wanted wanted) override;
  void configure(configuration_changed news) override;
  void change_role(role_change change) override;

  /// Sends the status to the listener if it has changed. `commit` and `last` matter only to
  /// reports, so a change of them alone waits for a call with `exact`.
  void show(const raft_status& status, bool exact = false);

  void show(const member_health& health);

  void send(const witness_output& news);

  const std::function<store_sample()>& store_sampler() const {
    return out_.sample_store;
  }

  const member_actor& member() const {
    return member_;
  }

  /// See `handles::time`.
  const clock* time() const {
    return out_.time.get();
  }

private:
  role_actor::pointer self_;
  member_actor member_;
  handles out_;
  peer_table peers_;
  std::optional<raft_status> shown_;
};

/// The state of a role actor. Each role is an actor of its own, with the core of that role.
struct role_state {
  role_state() = default;

  static inline const char* name = "raft.role";

  raft_role role = raft_role::follower;
  /// Empty until the actor has started.
  std::optional<
    std::variant<follower_core, pre_candidate_core, candidate_core, leader_core, learner_core>>
    core;
  std::optional<role_effects> world;
  carrier out;
  std::optional<reporter> report;
  /// The core has handed over; whatever still comes goes back to member.
  bool ended = false;
};

/// The behavior of every role: the core decides, the actor acts.
/// @param launch its replica is moved from; shared only because a spawn copies its arguments.
role_actor::behavior_type role_behavior(role_actor::stateful_pointer<role_state> self,
                                        const std::shared_ptr<role_launch>& launch);

} // namespace troupe::raft
