#pragma once

#include "actors/admission/output_budget.hpp"
#include "actors/runtime/counters/meter.hpp"
#include "actors/watch/events/packed_interest.hpp"
#include "actors/watch/watch_authority.hpp"
#include "actors/watch/watch_interest.hpp"
#include "actors/watch/watcher/response_encoding.hpp"
#include "actors/watch/watcher/session_messages.hpp"
#include "messages/answer_bundle.hpp"
#include "messages/ids.hpp"
#include "messages/proto/rpc.pb.h"
#include "messages/rpc.hpp"
#include "storage/auth/shared_auth_state.hpp"

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <variant>
#include <vector>

namespace troupe::watch {

/// Where the host keeps the handle of a watcher; used again after `end_watches`.
using watcher_slot = std::uint32_t;

// What a step of the session asks of its host, one after the other.

/// Spawn these watchers, and register with the hub, by one message, those that are to be.
struct enroll_watches {
  struct entry {
    watcher_slot slot = 0;
    std::int64_t watch = 0;
    std::uint64_t epoch = 0;
    packed_interest interest;
    bool fragment = false;
    /// Else it starts at a revision of its own, with an order to resume.
    bool registered = true;
  };

  /// May be empty: the answer tells the current revision.
  std::vector<entry> watches;
};

/// Have the hub drop these watchers, then tell those that it is over which may have registered
/// themselves. The others are gone once nobody knows them.
struct end_watches {
  struct entry {
    watcher_slot slot = 0;
    bool told = false;

    friend bool operator==(const entry&, const entry&) = default;
  };

  std::vector<entry> watches;
  /// The hub's answer is to come to `on_dropped`.
  bool confirm = false;
};

struct order_watcher {
  watcher_slot slot = 0;
  watch_order order;
};

/// Ask the hub for a `progress_point`.
struct begin_round {
  std::uint64_t round = 0;
  /// The round answers a progress request of the client.
  bool requested = false;
};

/// Call `on_budget_check` after 100 ms.
struct check_budget_later {};

/// Ask `session_limits::authority`, whose updates go to `on_access`.
struct request_access {
  /// The stream's metadata, with its token. Null counts as an anonymous caller.
  std::shared_ptr<const call_metadata> metadata;
  std::vector<mvcc::key_range> ranges;
};

using session_step = std::variant<enroll_watches, end_watches, order_watcher, begin_round,
                                  check_budget_later, request_access>;

/// Keeps responses counted in the output budget on their way from a session to the edge.
struct output_charges {
  void add(output_charge&& charge);
  void add(output_charges&& more);

  /// Keeps the budget alive while these are in a mailbox.
  std::shared_ptr<output_budget> budget;
  output_charge merged;
  std::vector<output_charge> others;
};

struct session_output {
  std::vector<session_step> steps;
  /// To the edge, in order.
  answer_bundle answers;
  /// For `answers`.
  output_charges charges;
  /// For `access_holder::release`.
  std::vector<mvcc::key_range> released;
  /// The stream is over: every watcher was ended, the session may go.
  bool over = false;
};

struct session_limits {
  /// Bytes of answers that the edge has not confirmed; what is beyond waits here.
  std::size_t max_unconfirmed_bytes = std::size_t{256} << 10;
  /// Memory of what waits; beyond it the stream is slow: its events are dropped, and their watchers
  /// paused.
  std::size_t max_held_bytes = std::size_t{4} << 20;
  /// Watches that were paused resume only while fewer than this are catching up, because a slow
  /// stream would drop most of their events again. New watches do not wait.
  std::size_t max_resumed = 16;
  /// Watchers of the node; counted by `watch_counters::watches`.
  std::int64_t max_watches = INT64_MAX;
  /// Ids of watches that ended by themselves, per stream; beyond it they are free at once.
  std::size_t max_ended = 10'000;
  /// Progress requests that wait for their answer; one more is passed over.
  std::size_t max_progress_requests = 1'000;
  /// Rounds in a row that may end without an answer because the client has heard of a later
  /// revision meanwhile.
  unsigned max_overtaken = 3;
  /// Budget checks for which a stalled stream may keep another oversized response waiting.
  unsigned max_stalled_checks = 50;
  /// Shared by all streams of the node. An event that finds no room is read from the history later.
  std::shared_ptr<output_budget> budget = std::make_shared<output_budget>();
  /// The stream goes through the JSON gateway, which copies every event.
  bool sends_json = false;
  /// Decides who may watch what. Shared by all streams of the node.
  std::shared_ptr<const auth::shared_auth_state> auth = std::make_shared<auth::shared_auth_state>();
  /// If set, it decides in place of `auth`.
  std::shared_ptr<watch_authority> authority = {};
  /// Memory of the requests that queue up while the authority decides. Beyond it the stream ends
  /// as overloaded.
  std::size_t max_deferred_bytes = std::size_t{32} << 20;
  /// In a relay: the highest term that it has seen upstream. No response has a lower one.
  std::shared_ptr<const std::atomic<std::uint64_t>> upstream_term = {};
};

/// Returns what a create request asks to watch.
watch_interest interest_of(const etcdserverpb::WatchCreateRequest& request);

/// Returns etcd's text for a denial. Go clients compare it to decide whether to log in again.
const char* cancel_reason_of(errc denial);

/// One gRPC stream with any number of watches (etcd-semantics 7): what its requests mean, and what
/// of its watchers' events goes to the client when. Pure.
///
/// Each watch is in one of four states:
///
///   creating --registered--> live <--caught up-- catching_up <--start revision-- creating
///                              |                    ^  |
///                              +----> queued -------+  | the stream is slow
///                                       ^--------------+
///
/// What the client sends is bounded by the edge: it gives no window while 1 MiB of messages of a
/// stream have no answer. So what is taken without one, as the cancellation of an unknown watch, is
/// followed by another answer or by an empty `rpc_answer`.
class session_core {
public:
  session_core(call_id call, response_identity identity, session_limits limits,
               metrics::meter meter = {});
  session_core(session_core&&) = default;

  /// Events of this stream, in order. Nothing follows a cancel.
  void on(const std::vector<call_event>& events, session_output& out);

  /// Cancels the watches that the newest auth state does not permit. Call it between receiving
  /// deliveries and `on_delivery`: the state is then at least as new as their events. It visits the
  /// watches only if the permissions of the stream's user have changed. A relay's stream ends at
  /// any change of the state, so that the relay checks its clients before it gets later events.
  void check_permissions(session_output& out);

  /// Handles an update of `session_limits::authority`.
  void on_access(const access_update& update, session_output& out);

  void on_delivery(watch_delivery&& delivery, session_output& out);
  void on_notice(const watch_notice& notice, session_output& out);

  /// The hub's answers to `enroll_watches`, to `end_watches` with `confirm` and to `begin_round`;
  /// fields as there. Those to the first two come in the order of the steps.
  void on_registered(std::int64_t published, std::int64_t floor, term_t term, session_output& out);
  void on_dropped(std::int64_t published, term_t term, session_output& out);
  void on_progress_point(std::uint64_t round, std::int64_t published, term_t term,
                         session_output& out);

  /// The interval of progress notifications has passed.
  void on_progress_due(session_output& out);

  /// See `check_budget_later`.
  void on_budget_check(session_output& out);

  /// Takes the answers from `out` and moves their charges to `charges`.
  std::vector<rpc_answer> take_answers(session_output& out, output_charges& charges) const;

  /// Ends every watcher.
  void end(session_output& out);

  std::size_t watches() const {
    return watches_.size();
  }

  const session_limits& limits() const {
    return limits_;
  }

private:
  enum class state : std::uint8_t { creating, live, queued, catching_up };

  struct watch {
    watcher_slot slot = 0;
    state now = state::creating;
    bool fragment = false;
    bool progress_notify = false;
    /// No events since the last interval of progress notifications.
    bool quiet = false;
    /// It was told to resume, which makes it register itself.
    bool resumed = false;
    std::uint64_t epoch = 0;
    /// Where to resume: the first revision that has not gone to the client. Counts while queued;
    /// while creating it is the start revision, later nothing below it is wanted.
    std::int64_t from = 0;
  };

  /// What waits for an answer of the hub.
  struct creation {
    std::int64_t watch = -1;
    std::uint64_t epoch = 0;
    std::int64_t start = 0;
    /// Why it was refused, or null.
    const char* refusal = nullptr;
  };

  struct cancellation {
    std::int64_t watch = 0;
    /// Null if the client asked for it.
    const char* reason = nullptr;
  };

  struct awaited {
    std::vector<creation> creations;
    std::vector<cancellation> cancellations;
  };

  struct progress_round {
    bool runs = false;
    std::uint64_t number = 0;
    /// Of the client, for the whole stream.
    std::size_t requests = 0;
    /// Those with progress_notify that are quiet get a message each.
    bool periodic = false;
  };

  /// The messages of a stream that wait for the authority.
  struct deferred_messages {
    /// Those that the outstanding request covers; empty if there is none.
    std::vector<call_event> asked;
    /// Those that arrived since.
    std::vector<call_event> queued;
    std::size_t queued_bytes = 0;
    /// While `asked` is being handled: the verdicts that are not used yet.
    std::span<const errc> verdicts;
  };

  void on_message(const call_event& event, session_output& out);
  void create(const etcdserverpb::WatchCreateRequest& request, const caller_ptr& sender,
              session_output& out);
  const char* refusal_of(const etcdserverpb::WatchCreateRequest& request,
                         const watch_interest& interest, const caller_ptr& sender,
                         session_output& out);
  /// Makes `sender` the stream's user if it may watch `keys`. @returns null, or the cancel reason.
  const char* authorize(const caller_ptr& sender, const mvcc::key_range& keys, session_output& out);
  void cancel_forbidden(const auth::auth_state& current, session_output& out);
  void defer(const call_event& event, session_output& out);
  void ask_authority(session_output& out);
  /// @returns null, or the cancel reason.
  const char* take_verdict(const mvcc::key_range& keys, session_output& out);
  void cancel_revoked(const access_update& update, session_output& out);
  void cancel(std::int64_t id, session_output& out);
  void enroll_collected(session_output& out);
  void created(const creation& x, std::int64_t published, std::int64_t floor, session_output& out);
  void end_compacted(std::int64_t id, std::int64_t floor, session_output& out);
  /// Ends a watch. @param confirm the client gets a response, with `reason`, once the hub has
  /// dropped the watch.
  void forget(std::int64_t id, session_output& out, bool confirm, const char* reason = nullptr);
  end_watches& end_step(session_output& out, bool confirm);

  bool taken(std::int64_t id) const {
    return watches_.contains(id) || ended_.contains(id);
  }

  watch* current(std::int64_t id, std::uint64_t epoch);
  void enqueue(std::int64_t id, watch& x, std::int64_t from);
  void move_to(watch& x, state next);
  void resume_some(session_output& out);
  void resume(watch& x, session_output& out);

  void start_round(session_output& out);
  /// Whether every watch that the client knows has been given its events up to `published`.
  bool is_in_sync(std::int64_t published);
  void report_progress(std::int64_t published, session_output& out);
  void notify_quiet_watches(std::int64_t published, session_output& out);

  void confirm_silence(session_output& out);
  /// The client has too much unread output to be sent more. A `writable` follows when it reads on.
  bool slow() const;
  /// Returns nothing if the budget has no room; a budget check follows.
  std::optional<output_charge> charge_for(const watch_delivery& delivery, session_output& out);
  void request_budget_check(session_output& out);
  etcdserverpb::WatchResponse response(std::int64_t id, std::int64_t revision);
  /// Returns the term for the next response, which is at least `seen`.
  term_t raise_term(term_t seen = {});
  void answer(const etcdserverpb::WatchResponse& response, session_output& out);
  void answer(watch_piece&& piece, output_charge&& charge, session_output& out);
  void send_held(session_output& out);
  void send(const watch_piece& piece, output_charge&& charge, session_output& out);
  void send_each_revision(const watch_piece& piece, response_frame frame, session_output& out);
  void hold(std::int64_t bytes);
  void set_unconfirmed(std::size_t bytes);

  call_id call_;
  response_identity identity_;
  session_limits limits_;
  metrics::meter meter_;
  /// The stream's events count as the load of this client. May be null.
  std::shared_ptr<const call_metadata> client_;

  // By ids that clients choose: a table by hash could be made slow by them.
  std::map<std::int64_t, watch> watches_;
  /// Ids of watches that ended by themselves: as in etcd they stay taken until the client cancels
  /// them, which is answered once more.
  std::set<std::int64_t> ended_;
  /// What the server assigns next.
  std::int64_t next_id_ = 0;
  std::uint64_t next_epoch_ = 0;
  /// Points into `watches_`; null for a free slot.
  std::vector<watch*> slots_;
  std::vector<watcher_slot> free_slots_;

  /// The sender of the last create request that was authorized; all watches run with its
  /// permissions. A stream has fixed credentials, so it changes only when auth is turned on or off.
  caller_ptr user_;
  /// The record of `user_` whose grants cover all watches; null if that is not known.
  std::shared_ptr<const auth::user> checked_;
  /// The state when the stream was opened. Null unless the client is a relay.
  auth::auth_state_ptr relay_auth_;
  /// The key ranges of watches, by slot. Without an authority, anonymous watches need none, and
  /// count as all keys.
  std::vector<packed_interest> ranges_;
  deferred_messages deferred_;

  /// Creations since the last step, not sent to the hub yet.
  enroll_watches collected_;
  std::vector<creation> collected_creations_;
  // The queues are lists because they are usually empty, and an empty deque takes 600 bytes.
  std::list<awaited> awaited_;

  /// Watches to resume, oldest first; one that has gone or moved on meanwhile is passed over.
  std::list<std::pair<std::int64_t, std::uint64_t>> queue_;
  std::size_t creating_ = 0;
  std::size_t catching_up_ = 0;
  /// Queued or catching up.
  std::size_t behind_ = 0;
  /// Bytes sent since the edge last said that the stream is writable. It says so only if asked, and
  /// is asked once the node counts some of them.
  std::size_t unconfirmed_ = 0;
  /// What the counter of the node holds of it.
  std::int64_t told_unconfirmed_ = 0;
  /// The edge was asked for a `writable`.
  bool awaits_writable_ = false;
  /// Size of the largest delivery that found no room in the budget. Watches resume when it fits.
  std::size_t wanted_bytes_ = 0;
  bool budget_check_requested_ = false;
  /// Budget checks since the last `writable` at which an oversized response was queued.
  unsigned stalled_checks_ = 0;
  shortage_monitor shortages_;

  struct held_answer {
    watch_piece piece;
    std::size_t cost = 0;
    output_charge charge;
  };

  /// In order, behind what was sent.
  std::list<held_answer> held_;
  std::size_t held_bytes_ = 0;
  /// Since the last answer that was sent, messages were taken that have none.
  bool silent_ = false;
  bool over_ = false;
  /// The highest term received.
  term_t term_;

  progress_round round_;
  /// No watch starts after this revision.
  std::int64_t latest_start_ = 0;
  /// The client knows that all its watches have reached this revision.
  std::int64_t reported_ = 0;
  /// The highest revision the client has heard of, by events or by the answer to a creation.
  std::int64_t told_ = 0;
  /// Rounds in a row that would have said less.
  unsigned overtaken_ = 0;
  std::size_t progress_requests_ = 0;
  bool progress_due_ = false;

  etcdserverpb::WatchRequest request_;
};

} // namespace troupe::watch
