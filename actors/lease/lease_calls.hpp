#pragma once

#include "actors/lease/lease_core.hpp"
#include "actors/lease/lease_desk.hpp"
#include "actors/lease/renewal_checks.hpp"
#include "messages/health.hpp"
#include "messages/proto/rpc.pb.h"
#include "messages/service.hpp"
#include "storage/auth/shared_auth_state.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>
#include <utility>
#include <variant>
#include <vector>

namespace troupe::lease {

struct call_limits {
  /// Calls that need a leader fail after this: 5 s and two election timeouts (etcd-semantics 13).
  std::chrono::nanoseconds request_timeout = std::chrono::seconds{7};
  /// Streams that ask for a leader end when there was none for this long: three election timeouts.
  std::chrono::nanoseconds leader_loss = std::chrono::seconds{3};
  /// Renewals of one stream, and of all streams, that may be unanswered; one more ends its stream.
  /// Unary calls that wait count in the second.
  std::size_t max_waiting_per_stream = 65'536;
  std::size_t max_waiting = 200'000;
  desk_limits desk = {};
  /// How long an undecided renewal delays the responses for other leases on its stream.
  std::chrono::nanoseconds max_blocking = std::chrono::milliseconds{500};
};

/// What one step asks of its host.
struct call_output {
  /// To the edges.
  std::vector<rpc_answer> answers;
  /// To a reader, which checks the caller's permissions. The body is a TimeToLive response that
  /// lacks the attached keys and the header, or a complete Leases response.
  std::vector<read_call> to_read;
  /// To a reader.
  std::optional<renewal_check_request> to_check;
  /// Refused renewals, for the audit log.
  std::vector<std::pair<caller, errc>> denials;
  /// To member.
  std::optional<read_index_request> to_confirm;
  std::vector<lease_letter> letters;
  /// To the applier, if the state has not got there yet: some answers wait for this index.
  log_index wanted;
};

/// Answers what clients ask about leases beside the log: KeepAlive, TimeToLive and Leases, on any
/// member. Its desk has the first two decided by the leader. One answer per renewal, in the order
/// of its stream, except that renewals of other leases pass one that has waited for `max_blocking`.
///
/// Leases is answered from the own state, which knows what is left of each on the leader alone; the
/// state is one that holds every lease granted before the call, unless no leader is known: then, as
/// in etcd, it is what this member has.
///
/// Unless its sender may write all keys, a renewal waits for a permission check before it has any
/// effect. A denial ends the stream after the responses to its earlier renewals. While an unapplied
/// entry may take the permission away, the lease is kept alive but the response waits.
class lease_calls {
public:
  /// @param core outlives it.
  lease_calls(lease_core& core, const lease_identity& identity, const call_limits& limits);

  /// Checks callers against this state. Without it, auth is off.
  void check_callers(std::shared_ptr<const auth::shared_auth_state> shared) {
    shared_auth_ = std::move(shared);
  }

  /// @param revision the current one, for headers: taken before the renewals.
  void on(const call_batch& batch, std::int64_t revision, time_point now, call_output& out);

  void on(const forward_lease& letter, time_point now) {
    desk_.on(letter, now);
  }

  void on(const forward_lease_reply& letter) {
    desk_.on(letter);
  }

  void on(const read_index_reply& reply, time_point now) {
    desk_.barrier().on(reply, now);
  }

  void on(const renewal_check_reply& reply, time_point now, call_output& out);

  /// After the core has heard of it, as of what is next.
  void on(const raft_status& status, time_point now);
  void on_applied(log_index applied);

  /// After each step of the core: what it has decided.
  void on_decided(const lease_output& decided, time_point now) {
    desk_.on_decided(decided, now);
  }

  void on_tick(time_point now, call_output& out);

  /// Fails all calls if the member is not serving. Renewals continue if only its disk is stalled.
  void on(const member_health& health, call_output& out);

  /// Last in each step: sends and answers what has become possible.
  void finish(std::int64_t revision, time_point now, call_output& out);

  std::size_t streams() const {
    return streams_.size();
  }

  /// Renewals and calls that wait.
  std::size_t waiting() const {
    return waiting_;
  }

private:
  struct renewal {
    /// At the desk.
    std::uint64_t number = 0;
    lease_id lease;
    /// Absent: not answered yet.
    std::optional<std::int64_t> ttl_seconds;
  };

  /// A KeepAlive.
  struct stream {
    /// Not answered to the client yet.
    std::deque<renewal> unanswered;
    /// A renewal was decided behind an undecided one since the last `answer_out_of_order`.
    bool has_blocked = false;
    /// The number of later renewals, which are in `checks_`.
    std::size_t unchecked = 0;
    /// When the first of them came to its turn, and the revision then.
    time_point since;
    std::int64_t revision = 0;
    /// Set by a half-close or a denial: the stream's status once no renewal is pending.
    std::optional<errc> ending;
    /// May be null.
    std::shared_ptr<const call_metadata> metadata;

    std::size_t pending() const {
      return unanswered.size() + unchecked;
    }
  };

  using stream_table = std::map<call_id, stream>;

  /// A TimeToLive whose body is the answer by now, but for its header and, if asked for, the keys.
  struct decided_call {
    read_call call;
    bool keys = false;
  };

  struct waiting_list {
    call_id call;
    time_point deadline;
    caller_ptr sender;
  };

  using asked_table = std::map<std::uint64_t, read_call>;
  using decided_table = std::multimap<log_index, decided_call>;
  using list_table = std::map<std::uint64_t, waiting_list>;
  using unary_position =
    std::variant<asked_table::iterator, decided_table::iterator, list_table::iterator>;

  void on(const call_event& event, std::int64_t revision, time_point now, call_output& out);

  // KeepAlive.
  void on_keep_alive(const call_event& event, std::int64_t revision, time_point now,
                     call_output& out);
  void open(const call_event& event);
  void renew(stream_table::iterator which, const call_event& event, std::int64_t revision,
             time_point now, call_output& out);
  /// Passes a permitted renewal to the desk.
  void ask(stream_table::iterator which, lease_id lease, time_point now);
  void deny(stream_table::iterator which, const renewal_checks::result& denied, call_output& out);
  /// If no renewal is pending, stops the stream's timeout and ends it if it is `ending`.
  void settle(stream_table::iterator which, call_output& out);
  void answer_in_order(stream_table::iterator which, std::int64_t revision, time_point now,
                       call_output& out);
  void answer_out_of_order(stream_table::iterator which, call_output& out);
  void repeat_provisional_renewals(time_point now);
  rpc_answer answer_of(call_id call, const renewal& renewed, std::int64_t revision);
  void end(stream_table::iterator which, errc error, call_output& out, std::string detail = {});
  void forget(stream_table::iterator which);

  // TimeToLive and Leases.
  void time_to_live(const call_event& event, time_point now, call_output& out);
  void list(const call_event& event, time_point now, call_output& out);
  void answer_lists(std::int64_t revision, call_output& out);
  /// Removes a waiting call from whichever table holds it. Ignores unknown calls.
  void forget_unary(call_id call);
  /// Fails all waiting unary calls with errc::not_serving.
  void refuse_unary(call_output& out);

  void take(const lease_desk::answered& answer, std::int64_t revision, time_point now,
            call_output& out);
  void take(const read_call& call, const lease_desk::answered& answer);
  void answer_decided(std::int64_t revision, call_output& out);

  // Time.
  /// Why nothing could be answered in time.
  errc late() const;
  void end_late_streams(time_point now, call_output& out);
  void end_late_calls(time_point now, call_output& out);
  void fill(etcdserverpb::ResponseHeader& header, std::int64_t revision) const;

  lease_core& core_;
  const lease_identity identity_;
  const call_limits limits_;
  lease_desk desk_;
  renewal_checks checks_{desk_.barrier()};
  std::shared_ptr<const auth::shared_auth_state> shared_auth_ =
    std::make_shared<const auth::shared_auth_state>();
  /// As of the current batch of calls.
  auth::auth_state_ptr auth_;
  raft_status raft_;
  bool serving_ = true;
  log_index applied_;
  /// No leader since then, if there is none.
  std::optional<time_point> leaderless_since_;
  stream_table streams_;
  /// Of them, those with something unanswered.
  std::set<call_id> busy_;
  /// Whose question has this number.
  std::unordered_map<std::uint64_t, call_id> renewals_;
  /// The questions of provisional renewals since the last repetition. Their answers are dropped.
  std::vector<std::uint64_t> provisional_;
  time_point next_repetition_ = time_point::min();
  /// The highest `renewal_check::final_at` so far.
  log_index checks_final_at_;
  /// TimeToLive calls by the number of their question.
  asked_table unary_;
  /// By what has to be applied first.
  decided_table decided_;
  /// By their tickets.
  list_table lists_;
  /// Where each call of these three tables is, so that a cancellation needs no search.
  std::map<call_id, unary_position> positions_;
  std::size_t waiting_ = 0;

  // Used again and again, so that their buffers stay.
  etcdserverpb::LeaseKeepAliveRequest renewal_;
  etcdserverpb::LeaseKeepAliveResponse renewed_;
};

} // namespace troupe::lease
