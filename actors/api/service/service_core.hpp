#pragma once

#include "actors/api/service/cluster_calls.hpp"
#include "actors/api/service/early_calls.hpp"
#include "actors/api/service/grpc_health.hpp"
#include "actors/api/service/own_member.hpp"
#include "actors/api/service/read_gate.hpp"
#include "actors/api/service/request_judge.hpp"
#include "actors/api/service/write_queue.hpp"
#include "actors/auth/authenticator.hpp"
#include "actors/auth/password_queue.hpp"
#include "messages/diagnostics_call.hpp"
#include "messages/feature_commands.hpp"
#include "messages/features.hpp"
#include "messages/health.hpp"
#include "messages/rpc_table.hpp"
#include "messages/service.hpp"
#include "storage/requests/catch_up.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <map>
#include <optional>
#include <random>
#include <string>
#include <utility>
#include <vector>

namespace troupe::service {

/// What one step of the service asks of its host, to be done from top to bottom.
struct service_output {
  /// To the applier, before the proposals leave: an answer must find who waits for it.
  std::vector<awaited_call> to_await;
  /// To member.
  std::vector<proposal> to_propose;
  /// To member: starts a read round.
  std::optional<read_index_request> to_confirm;
  /// To member.
  std::vector<transfer_leadership> to_transfer;
  /// To the readers: reads that cost little, and everything that may touch many keys.
  std::vector<read_call> points;
  std::vector<read_call> lists;
  /// To the reader of lists.
  std::vector<read_stream_event> stream_events;
  /// To the store keeper.
  std::vector<call_id> to_defragment;
  /// To the watch service, the lease manager, and the lock and election services.
  std::vector<call_event> watches;
  std::vector<call_event> leases;
  std::vector<call_event> recipes;
  /// To the HTTP pages actor.
  std::vector<diagnostics_call> diagnostics;
  /// To the password workers, one to each idle worker.
  std::vector<auth::password_job> password_jobs;
  /// To the edges.
  std::vector<rpc_answer> answers;
  /// For the log: the ReadIndex request that got no response in time and is sent again.
  std::optional<std::uint64_t> retried_round;
  /// For the log: reads among `answers` that timed out without a read index.
  std::size_t reads_without_index = 0;
  /// For the log and the metrics: writes among `answers` that timed out waiting for a leader.
  std::size_t writes_without_leader = 0;
};

struct service_limits {
  /// Operations per level of a transaction (`--max-txn-ops`).
  std::uint32_t max_txn_ops = 128;
  /// Bytes of one proposal (`--max-request-bytes`).
  std::size_t max_request_bytes = 1'572'864;
  /// After this a write or a linearizable read fails: 5 s and two election timeouts (etcd-semantics
  /// 13).
  std::chrono::nanoseconds request_timeout = std::chrono::seconds{7};
  /// Require-leader calls wait for a leader until this long after the leader was lost or the member
  /// started: one election timeout. Later ones are refused at once.
  std::chrono::nanoseconds leader_wait = std::chrono::seconds{1};
  /// After this a read whose client names no deadline is not begun any more.
  std::chrono::nanoseconds longest_wait_for_reader = std::chrono::minutes{1};
  /// How long a read round may stay unanswered before it is asked anew: longer than Raft takes to
  /// say that there is no answer, or those that always come late would never count.
  std::chrono::nanoseconds round_retry = std::chrono::milliseconds{1500};
  /// Leases get at least this: one and a half election timeouts, rounded up.
  std::int64_t min_lease_seconds = 2;
  /// `call_id::edge` of the node's own probes, which a learner answers too.
  std::uint32_t probe_edge = std::numeric_limits<std::uint32_t>::max();
  /// For ids of leases where the client leaves the choice.
  std::uint64_t seed = 0;
  /// Writes that may wait for a leader; beyond that, the heaviest client's are refused.
  std::size_t max_parked_writes = 5'000;
  /// Reads that may wait for a read round or for the applier; one more is refused. The same bound
  /// applies to the events of calls that wait for log replay, and of require-leader calls, and to
  /// writes that wait for `write_window_bytes`.
  std::size_t max_waiting_reads = 200'000;
  /// Not empty: this member has nothing to serve from. Every call is refused with this text.
  std::string out_of_service = {};
  /// Bytes of the requests in each of these queues; twice as many for those writes.
  std::size_t max_waiting_bytes = std::size_t{64} << 20;
  /// Written into the log entry of each transaction, once the cluster feature level allows it.
  txn_read_limit txn_reads;
  /// Methods whose log entries older members do not understand, with the feature level they need.
  /// Their calls wait `leader_wait` for that level, which a new cluster reaches as it starts.
  std::map<rpc_method, std::uint32_t> required_levels;
  /// This member was added to a running cluster, so its state was empty at first.
  bool joined = false;
  auth::token_settings tokens;
  std::uint32_t bcrypt_cost = 10;
  std::size_t password_workers = 1;
  /// The time that the writes in flight should take, and their highest cost; see `write_queue`.
  std::chrono::nanoseconds write_latency_target = std::chrono::seconds{1};
  std::size_t write_window_bytes = std::size_t{32} << 20;
  /// Selects the commands that do not wait for the window. May be null.
  bool (*has_priority)(const blob& command) = nullptr;
};

/// Says what becomes of each call: refuses what must not be, turns writes into proposals and reads
/// into reads at an index. Pure: time comes in, work goes out.
class service_core {
public:
  /// @param replay until it is done nothing is read, not even serializably.
  service_core(service_limits limits, catch_up replay);

  /// What this member publishes of itself, without a client; see `own_member`.
  void announce(announcement what) {
    own_.announce(std::move(what));
  }

  void on(const call_batch& batch, time_point now, service_output& out);
  void on(const read_index_reply& reply, time_point now, service_output& out);
  void on(const applied& done, service_output& out);
  void on(const raft_status& status, time_point now, service_output& out);
  void on(const transfer_reply& reply, service_output& out);
  void on(const members_applied& news);
  /// Refuses the waiting calls that a member with this health cannot serve.
  void on(const member_health& health, service_output& out);
  void on(const feature_status& status) {
    features_ = status;
  }
  void on(const auth_update& update, time_point now);
  /// Takes a job back from a password worker.
  void on(auth::password_job done, time_point now, service_output& out);
  void on_tick(time_point now, service_output& out);

  /// Sets the wall-clock time by which JWTs are judged.
  void set_unix_seconds(std::int64_t seconds) {
    callers_.set_unix_seconds(seconds);
  }

  caller identify(const std::string& token, time_point now);

  const auth::auth_state_ptr& auth_state() const {
    return auth_;
  }

  const raft_status& raft() const {
    return raft_;
  }

  const member_health& health() const {
    return health_;
  }

  const service_limits& limits() const {
    return limits_;
  }

  /// A leader is known, and whoever asks for the members finds this one with its client URLs.
  bool is_ready() const {
    return raft_.leader != member_id{} && own_.is_announced();
  }

  /// Whether this member serves only what a learner may.
  bool is_learner() const {
    return own_.is_learner();
  }

  /// What the state holds, as last heard.
  log_index applied_index() const {
    return replay_.applied();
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
  bool lacks_leader(const call_event& call) const;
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
  bool is_below_level(const call_event& call) const;
  void refuse_below_level(call_id call, service_output& out) const;

  /// A call that is about to start.
  struct admission {
    const call_event& call;
    caller_ptr sender;
    /// The call has waited for a read index, so a refusal is final.
    bool confirmed = false;
  };

  // In service_requests.cpp.
  void cancel(const call_event& event, service_output& out);
  void start(const admission& attempt, time_point now, service_output& out);
  /// Starts a call that becomes a read or a command of the log.
  void start_judged(const admission& attempt, time_point now, service_output& out);
  /// @returns errc::none, or why there is no room for it.
  errc start_read(const admission& attempt, const judged_request& request, time_point now);
  /// @returns errc::none, or why it is not proposed.
  errc propose(const admission& attempt, const judged_request& request, time_point now,
               service_output& out);
  void start_local_read(const call_event& call, time_point now, service_output& out);
  void start_defragment(const call_event& call, service_output& out);
  void start_transfer(const call_event& call, time_point now, service_output& out);
  void change_members(const call_event& call, time_point now, service_output& out);
  /// When nobody waits for a read any more.
  time_point read_deadline(const call_event& call, time_point now) const;
  void release(service_output& out);
  /// Proposes a client's write, or queues it. `metadata` may be null.
  void submit(call_id call, const call_metadata* metadata, const caller_ptr& sender, proposal write,
              time_point now, service_output& out, blob response_tail = {},
              time_point client_deadline = time_point::max());
  void send_write(pending_write next, service_output& out);
  /// Proposes the queued writes that fit into the window.
  void admit_writes(service_output& out);
  void expire_writes(time_point now, service_output& out);
  /// A command for which no client waits.
  void submit(blob command, service_output& out);

  // In service_health.cpp.
  /// Returns why this member cannot serve a new call of this method, or errc::none. Reads and
  /// commands are checked later, when their requests have been parsed.
  errc check_health(const call_event& call) const;

  // In service_auth.cpp.
  errc check_guard(rpc_guard guard, const caller& sender) const;
  /// Returns whether the call must wait for a read index before its caller is checked.
  bool needs_current_state(const call_event& call) const;
  /// Holds a call in `auth_checks_`. Returns false if there is no room, or no point in waiting.
  bool await_current_state(const call_event& call, time_point now);
  /// Dispatches the events of a call that has left `auth_checks_`.
  void resume(const std::vector<call_event>& events, service_output& out);
  /// Returns true if the call may start. Otherwise it is held to be checked again, or refused.
  bool admit(const admission& attempt, errc verdict, time_point now, service_output& out);
  /// Checks a read again as it leaves the gate. Returns false if it is refused.
  bool admit_released(const read_call& read, service_output& out) const;
  /// Returns whether the log entry of a client's command must name its caller.
  bool names_caller(const caller_ptr& sender, rpc_guard guard) const;
  void start_auth(const call_event& call, const caller_ptr& sender, time_point now,
                  service_output& out);
  void start_diagnostics(const admission& attempt, time_point now, service_output& out);
  /// Serves `Relay.CheckWatch`.
  rpc_answer check_watch(const admission& attempt) const;
  /// Fills a login job from the current state. @returns errc::none, or why the login fails.
  errc prepare_login(auth::password_job& job) const;
  void start_password_jobs(service_output& out);
  void propose_auth(const auth::password_job& job, time_point now, service_output& out);

  service_limits limits_;
  raft_status raft_;
  member_health health_;
  grpc_health grpc_health_{true};
  /// As of the last applied entry: what they forbid is not proposed.
  raised_alarms alarms_;
  catch_up replay_;
  read_gate reads_;
  /// Counter of the newest proposal of this boot.
  std::uint64_t counter_ = 0;
  own_member own_;
  members_applied members_;
  /// Members that have published something of themselves.
  std::vector<member_id> started_;
  write_queue writes_;
  /// Of the write that was proposed last.
  time_point write_deadline_ = time_point::min();
  leader_moves moves_;
  /// Draws the ids of new members.
  std::mt19937_64 chance_;

  /// For the other services, which see nothing of the time before `replay_` is done either.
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
  /// Of the latest input that had a time.
  time_point now_;
  feature_status features_;

  /// Calls that wait for a higher cluster feature level. When it is full, a call is refused at
  /// once.
  early_calls level_waits_;
  /// The level at which they were last tried.
  std::uint32_t tried_level_ = 0;

  /// As of the last applied entry.
  auth::auth_state_ptr auth_ = std::make_shared<const auth::auth_state>();
  auth::authenticator callers_;
  /// Calls that wait for a read index before their callers are checked. When it is full, a call is
  /// judged by the state as it is, or refused if `needs_current_state`.
  early_calls auth_checks_;
  /// One of them has passed, so this member has caught up with the leader since it started.
  bool passed_read_index_ = false;
  auth::password_queue passwords_;

  request_judge requests_;
};

} // namespace troupe::service
