#pragma once

#include "actors/raft/core/output.hpp"
#include "actors/raft/core/replica.hpp"
#include "messages/raft.hpp"
#include "messages/state_mark.hpp"

namespace troupe::raft {

template <class T, class... Listed>
concept one_of = (std::is_same_v<T, Listed> || ...);

/// What all roles share, and how each deals with what is not for it: nothing waits for an answer in
/// vain. A role says what it does otherwise. After a step with `next_role` the core is empty and
/// takes no further one.
class role_core {
public:
  output on(const applied& done);

  // Without a leader nothing gets into the log and no read is current.
  output on(const propose& request);
  output on(const read_index_request& request);

  // Of other members, which took us for the leader.
  output on(const forward_propose& request);
  output on(const forward_propose_v2& request);
  output on(const forward_read& request);

  /// The leader took none of these of ours.
  output on(const forward_refused& refused);

  /// These are meant for another role, or for one that this member had before.
  template <one_of<forward_read_reply, lead_promise, timeout_now, apply_progress_v1, link_lost,
                   snapshot_result, log_read>
              Message>
  output on(const Message&) {
    return finish({});
  }

  output on(const transfer_leadership& request);
  output on(const begin_stop& order);
  output on(const stop_notice_v1& notice);
  output on(const link_probe_v1& probe);
  output on(const torn_tail_v1& torn);
  /// A role acts on the result at its next tick.
  output on(const witness_response& response);

  /// Precedes each tick.
  output on(const store_sample& store);
  output on(const lag_report_v1& report);
  output on(const state_mark_v1& theirs);

  /// Precedes each `link_lost` and `link_found`.
  void note_link(member_id peer, bool up) {
    state_.health().on_link(peer, up);
  }

  const replica& state() const {
    return state_;
  }

protected:
  explicit role_core(replica state);
  ~role_core() = default;
  role_core(role_core&&) = default;
  role_core& operator=(role_core&&) = default;

  output finish(output&& step);
  raft_status status_as(raft_role role) const;

  replica state_;
};

} // namespace troupe::raft
