#pragma once

#include "actors/api/service/canceled_calls.hpp"
#include "actors/api/service/member_view.hpp"
#include "actors/api/service/request_judge.hpp"
#include "actors/api/service/service_output.hpp"
#include "actors/api/service/write_queue.hpp"

#include <cstdint>
#include <random>
#include <vector>

namespace troupe::service {

/// Turns admitted writes into numbered proposals, and paces them with a `write_queue`. A write
/// whose proposal is lost returns to that queue, and gets a new number.
class write_submitter {
public:
  /// `member` must outlive this object.
  explicit write_submitter(const member_view& member);

  /// Submits the command of a call that `request_judge` has accepted.
  /// @param guard the one that the caller has passed.
  /// @returns errc::none, or why it is not proposed.
  errc propose(const call_event& call, const caller_ptr& sender, rpc_guard guard,
               const judged_request& request, time_point now, service_output& out);
  void change_members(const call_event& call, time_point now, service_output& out);
  /// Proposes a client's write, or queues it. `metadata` may be null.
  void submit(call_id call, const call_metadata* metadata, const caller_ptr& sender, proposal write,
              time_point now, service_output& out, blob response_tail = {},
              time_point client_deadline = time_point::max());
  /// Proposes a command for which no client waits.
  void submit(blob command, service_output& out);

  void on(const applied& done, service_output& out);
  void on(const lost_writes& lost, service_output& out);
  /// A leader has become known, or has begun another term.
  void on_new_leader(service_output& out);
  void cancel(call_id call) {
    canceled_.add(call);
  }
  /// Proposes the queued writes that fit into the window.
  void admit_writes(service_output& out);
  void expire_writes(time_point now, service_output& out);
  /// Call it when the member's health has changed.
  void on_health(service_output& out);
  /// Refuses all queued writes with errc::not_serving.
  void refuse_waiting(service_output& out);

private:
  void send_write(pending_write next, service_output& out);
  /// Numbers a proposal and adds it to `out`.
  void emit(entry_kind kind, blob payload, service_output& out);
  /// Returns whether the log entry of a client's command must name its caller.
  bool names_caller(const caller_ptr& sender, rpc_guard guard) const;

  const member_view& member_;
  write_queue writes_;
  canceled_calls canceled_;
  /// The current leader has lost or refused a write, as during a transfer. Writes wait for the next
  /// leader or the next tick.
  bool is_paused_ = false;
  /// Counter of the newest proposal of this boot.
  std::uint64_t counter_ = 0;
  /// Of the write that was proposed last.
  time_point write_deadline_ = time_point::min();
  /// Draws the ids of new members.
  std::mt19937_64 random_;
};

} // namespace troupe::service
