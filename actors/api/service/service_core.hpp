#pragma once

#include "actors/api/service/auth_calls.hpp"
#include "actors/api/service/cluster_calls.hpp"
#include "actors/api/service/early_calls.hpp"
#include "actors/api/service/grpc_health.hpp"
#include "actors/api/service/member_view.hpp"
#include "actors/api/service/read_gate.hpp"
#include "actors/api/service/request_judge.hpp"
#include "actors/api/service/service_output.hpp"
#include "actors/api/service/write_submitter.hpp"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace troupe::service {

/// Admits each call: holds it while the member is not ready for it, checks its caller, and then
/// refuses it or starts it as a read, a write or a call of another service. Pure: no I/O, no clock.
class service_core {
public:
  /// @param replay until it is done nothing is read, not even serializably.
  service_core(service_limits limits, catch_up replay);

  /// What this member publishes of itself, without a client; see `own_member`.
  void announce(announcement what) {
    member_->own.announce(std::move(what));
  }

  void on(const call_batch& batch, time_point now, service_output& out);
  void on(const read_index_reply& reply, time_point now, service_output& out);
  void on(const applied& done, service_output& out);
  void on(const lost_writes& lost, time_point now, service_output& out);
  void on(const raft_status& status, time_point now, service_output& out);
  void on(const transfer_reply& reply, service_output& out);
  void on(const members_applied& news);
  /// Refuses the waiting calls that a member with this health cannot serve.
  void on(const member_health& health, service_output& out);
  void on(const feature_status& status) {
    member_->features = status;
  }
  void on(const auth_update& update, time_point now);
  /// Takes a job back from a password worker.
  void on(auth::password_job done, time_point now, service_output& out) {
    auth_calls_.on(std::move(done), writes_, now, out);
  }
  void on_tick(time_point now, service_output& out);

  /// Sets the wall-clock time by which JWTs are judged.
  void set_unix_seconds(std::int64_t seconds) {
    member_->callers.set_unix_seconds(seconds);
  }

  /// Sets the wall-clock time for the stamps of the next writes.
  void set_unix_nanoseconds(std::int64_t nanoseconds) {
    member_->unix_ms = nanoseconds / 1'000'000;
  }

  caller identify(const std::string& token, time_point now);

  const auth::auth_state_ptr& auth_state() const {
    return member_->auth_state;
  }

  const raft_status& raft() const {
    return member_->raft;
  }

  const member_health& health() const {
    return member_->health;
  }

  const service_limits& limits() const {
    return member_->limits;
  }

  /// A leader is known, and whoever asks for the members finds this one with its client URLs.
  bool is_ready() const {
    return member_->has_leader() && member_->own.is_announced();
  }

  /// Whether this member serves only what a learner may.
  bool is_learner() const {
    return member_->own.is_learner();
  }

  /// What the state holds, as last heard.
  log_index applied_index() const {
    return member_->replay.applied();
  }

  /// Reads that wait for a read round or for the applier.
  std::size_t waiting_reads() const {
    return reads_.waiting();
  }

private:
  void on(const call_event& event, time_point now, service_output& out);
  /// Starts a call, or passes a later event on. @param confirmed see `admission`.
  void dispatch(const call_event& event, bool confirmed, time_point now, service_output& out);
  void delegate(const call_event& event, bool confirmed, time_point now, service_output& out);
  /// Queues an event of a require-leader call until a leader is known, or refuses the call.
  void hold(const call_event& event, time_point now, service_output& out);
  void refuse_held(const call_event& event, service_output& out) const;
  /// Starts the `leader_wait` period if no leader is known and it has not started yet.
  void note_leaderless(time_point now);
  /// Returns whether this member is a learner and the call needs a voter.
  bool is_beyond_a_learner(const call_event& call);
  /// Queues an event of a call that a learner does not serve, or refuses the call.
  void check_role(const call_event& event, bool begins, time_point now, service_output& out);
  /// Refuses a read that leaves the gate without a read index.
  void fail_read(call_id call, errc reason, service_output& out);
  /// Refuses the reads and early calls that would time out by `limit`, with errc::not_serving.
  void refuse_waiting_reads(time_point limit, service_output& out);
  void refuse_below_level(call_id call, service_output& out) const;

  /// A call that is about to start.
  struct admission {
    const call_event& call;
    caller_ptr sender;
    /// The call has waited for a read index, so a refusal is final.
    bool confirmed = false;
  };

  void cancel(const call_event& event, service_output& out);
  void start(const admission& attempt, time_point now, service_output& out);
  /// Starts a call that becomes a read or a command of the log.
  void start_judged(const admission& attempt, time_point now, service_output& out);
  /// @returns errc::none, or why there is no room for it.
  errc start_read(const admission& attempt, const judged_request& request, time_point now);
  void release(service_output& out);

  /// Holds a call in `auth_checks_`. Returns false if there is no room, or no point in waiting.
  bool await_current_state(const call_event& call, time_point now);
  /// Dispatches the events of a call that has left `auth_checks_`.
  void resume(const std::vector<call_event>& events, service_output& out);
  /// Returns true if the call may start. Otherwise it is held to be checked again, or refused.
  bool admit(const admission& attempt, errc verdict, time_point now, service_output& out);
  /// Checks a read again as it leaves the gate. Returns false if it is refused.
  bool admit_released(const read_call& read, service_output& out) const;
  void start_diagnostics(const admission& attempt, time_point now, service_output& out);

  /// On the heap, because `writes_` and `auth_calls_` refer to it and the core is movable.
  std::unique_ptr<member_view> member_;
  grpc_health grpc_health_{true};
  read_gate reads_;
  write_submitter writes_;
  leader_moves moves_;

  /// For the other services, which see nothing of the time before the replay is done either.
  early_calls early_;

  /// Require-leader calls that arrived during an election. Clients treat "no leader" as a sign of a
  /// partition (clientv3 cancels its watches), so a normal failover must not produce it. Empty
  /// while a leader is known. When it is full, a call is refused with errc::no_leader.
  early_calls held_;
  /// When the leader was lost, or the first tick or call after the start. Empty with a leader.
  std::optional<time_point> leaderless_since_;
  bool had_leader_ = false;

  /// Calls that a learner does not serve. A promotion returns before the promoted member has
  /// applied it, so each waits for a read index first. When it is full, a call is refused at once.
  early_calls role_checks_;

  /// Calls that wait for a higher cluster feature level. When it is full, a call is refused at
  /// once.
  early_calls level_waits_;
  /// The level at which they were last tried.
  std::uint32_t tried_level_ = 0;

  /// Calls that wait for a read index before their callers are checked. When it is full, a call is
  /// judged by the state as it is, or refused if `needs_current_state`.
  early_calls auth_checks_;
  /// One of them has passed, so this member has caught up with the leader since it started.
  bool passed_read_index_ = false;
  auth_calls auth_calls_;

  request_judge requests_;
};

} // namespace troupe::service
