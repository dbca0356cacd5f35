#pragma once

#include "messages/clock.hpp"
#include "messages/raft.hpp"
#include "messages/rpc.hpp"

#include <cstdint>
#include <vector>

namespace troupe {

/// A client that waits for a proposal to be applied.
struct awaited_call {
  std::uint64_t counter = 0;
  call_id call;
  /// After this the client is told `errc::timeout`; the proposal's fate stays unknown.
  time_point deadline = time_point::max();
  /// Encoded fields that are appended to a successful response: those that must not enter the log.
  blob response_tail;
  /// It is part of the window of writes in flight, whose writes do not overtake each other.
  bool paced = false;
  /// The proposal. If it is certain to stay out of the log because of a leader change or a lost
  /// message, the call returns to the service. Without a payload it fails instead.
  entry_kind kind = entry_kind::command;
  blob payload = {};
  /// The earlier of the client's deadline and the first attempt's request timeout.
  time_point repeat_until = {};
  /// The term in which it was proposed.
  term_t term = {};
  /// See `propose::term`. Cleared if the log can no longer show that the proposal is lost.
  bool is_bound = true;
};

/// To the applier, before the proposals of these counters go to member: it alone answers for them.
struct await_applied {
  std::vector<awaited_call> calls;
};

/// From the applier to the service.
struct lost_writes {
  /// Their proposals can never commit, so they may be proposed again.
  std::vector<awaited_call> calls;
  /// A bound command is overdue, and a barrier would decide its outcome.
  bool wants_barrier = false;
};

/// One read that may run now: its state is new enough.
struct read_call {
  call_id call;
  rpc_method method = rpc_method::kv_range;
  blob body;
  /// After this nobody waits for the answer.
  time_point deadline = time_point::max();
  /// The reader checks its permissions.
  caller_ptr sender;
  /// Has the address of the client; may be null.
  std::shared_ptr<const call_metadata> metadata = {};
  /// The client has set `deadline`, so it also ends a read that has started.
  bool has_client_deadline = false;
  /// For Status: this member has a leader, but has not caught up with it.
  bool member_lags = false;
};

/// To a reader: all of these from one snapshot, taken after this message arrived.
struct read_batch {
  std::vector<read_call> calls;
  /// Leadership as last heard, for response headers and Status.
  raft_status raft;
  log_index applied;
};

/// To the store keeper: these wait until all of the store has been rewritten without what nobody
/// can read any more.
struct defragment {
  std::vector<call_id> calls;
};

/// To the reader that holds a streamed answer: the client wants more of it, or has gone.
struct read_stream_event {
  call_id call;
  bool cancelled = false;
};

} // namespace troupe
