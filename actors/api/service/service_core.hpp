#pragma once

#include "actors/api/service/auth_calls.hpp"
#include "actors/api/service/cluster_calls.hpp"
#include "actors/api/service/grpc_health.hpp"
#include "actors/api/service/member_view.hpp"
#include "actors/api/service/read_gate.hpp"
#include "actors/api/service/request_judge.hpp"
#include "actors/api/service/service_output.hpp"
#include "actors/api/service/waiting_calls.hpp"
#include "actors/api/service/write_submitter.hpp"
#include "messages/features.hpp"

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
///
/// A refusal that rests on replicated state (tokens, permissions, alarms, the feature level, being
/// a learner) is final only after a read index. Without one, the call ends as unavailable.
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
  void on(const feature_status& status, service_output& out);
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
    return member_->has_leader() && member_->stage() == catch_up_stage::caught_up;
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
  /// A call that is about to start.
  struct admission {
    const call_event& call;
    caller_ptr sender;
    /// The call has waited for a read index, so a refusal is final.
    bool confirmed = false;
  };

  /// Holds, refuses or dispatches an event. @param confirmed see `admission`.
  void route(const call_event& event, bool confirmed, service_output& out);
  /// Starts a call, or passes a later event on.
  void dispatch(const call_event& event, bool confirmed, service_output& out);
  void delegate(const call_event& event, bool confirmed, service_output& out);
  /// Starts the `leader_wait` period if no leader is known and it has not started yet.
  void note_leaderless(time_point now);
  /// Returns whether this member is a learner and the call needs a voter.
  bool is_beyond_a_learner(const call_event& call);

  /// Adds an event to `waiting_`, or gives its call up if it cannot wait.
  void hold(const call_event& event, wait_reason reason, service_output& out);
  time_point deadline_of(const call_event& call, wait_reason reason) const;
  /// Routes events that have left `waiting_`. The first `confirmed` have waited for a read index.
  void resume(const std::vector<call_event>& events, std::size_t confirmed, service_output& out);
  /// Removes a call from `waiting_`, and cancels it in its service if it has started there.
  /// @returns its first event that waited.
  call_event drop_waiting(call_id call, service_output& out);
  /// Refuses a call that has waited in vain, in `waiting_` or as a read.
  void give_up(call_id call, errc cause, service_output& out);
  /// Gives up, with errc::not_serving, the reads and the calls that wait for the replay, if they
  /// would time out by `limit`.
  void refuse_waiting_reads(time_point limit, service_output& out);
  /// Passes on the reads and calls whose wait for the state is over, and asks for a read index.
  void release(service_output& out);

  void cancel(const call_event& event, service_output& out);
  void start(const admission& attempt, time_point now, service_output& out);
  /// Starts a call that becomes a read or a command of the log.
  void start_judged(const admission& attempt, time_point now, service_output& out);
  /// @returns errc::none, or why there is no room for it.
  errc start_read(const admission& attempt, const judged_request& request, time_point now);
  /// Returns true if the call may start. Otherwise it is held to be checked again, or refused.
  bool admit(const admission& attempt, errc verdict, service_output& out);
  /// Checks a read again as it leaves the gate. Returns false if it is refused.
  bool admit_released(const read_call& read, service_output& out) const;
  void start_diagnostics(const admission& attempt, service_output& out);

  /// On the heap, because `writes_` and `auth_calls_` refer to it and the core is movable.
  std::unique_ptr<member_view> member_;
  grpc_health grpc_health_{true};
  read_gate reads_;
  write_submitter writes_;
  leader_moves moves_;
  /// When it is full, the call whose event does not fit is given up.
  waiting_calls waiting_;
  /// When the leader was lost, or the first tick or call after the start. Empty with a leader.
  std::optional<time_point> leaderless_since_;
  bool had_leader_ = false;
  auth_calls auth_calls_;
  request_judge requests_;
};

} // namespace troupe::service
