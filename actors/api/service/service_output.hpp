#pragma once

#include "actors/auth/password_job.hpp"
#include "messages/diagnostics_call.hpp"
#include "messages/raft.hpp"
#include "messages/rpc.hpp"
#include "messages/service.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

namespace troupe::service {

/// The messages that one step of the service produces. The actor sends them in this order.
struct service_output {
  /// To the applier, before the proposals leave: it must know the call when the entry is applied.
  std::vector<awaited_call> to_await;
  /// To member.
  std::vector<proposal> to_propose;
  /// See `propose::term`.
  term_t bound_term;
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
  /// For the metrics: proposals that repeat a lost one.
  std::size_t repeated_writes = 0;
};

} // namespace troupe::service
