#pragma once

#include "actors/auth/authenticator.hpp"
#include "messages/blob.hpp"
#include "messages/feature_commands.hpp"
#include "messages/ids.hpp"
#include "messages/rpc_method.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <string>

namespace troupe::service {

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
  /// applies to the events in `waiting_calls`, and to writes that wait for `write_window_bytes`.
  std::size_t max_waiting_reads = 200'000;
  /// Not empty: this member has nothing to serve from. Every call is refused with this text.
  std::string out_of_service = {};
  /// Bytes of the requests in each of these queues; twice as many for those writes.
  std::size_t max_waiting_bytes = std::size_t{64} << 20;
  /// Written into the log entry of each transaction.
  txn_read_limit txn_reads;
  /// This member was added to a running cluster, so its state was empty at first.
  bool joined = false;
  /// The state was restored, and serves no call before this member's announcement is applied: the
  /// first announcement in the log carries the recovery.
  bool awaits_recovery = false;
  /// A transaction that names another cluster is refused.
  cluster_id cluster;
  /// Whether changes get a `stamp`, and whether that has the client's address.
  bool records_authors = false;
  bool records_addresses = false;
  auth::token_settings tokens;
  std::uint32_t bcrypt_cost = 10;
  std::size_t password_workers = 1;
  /// The time that the writes in flight should take, and their highest cost; see `write_queue`.
  std::chrono::nanoseconds write_latency_target = std::chrono::seconds{1};
  std::size_t write_window_bytes = std::size_t{32} << 20;
  /// Selects the commands that do not wait for the window. May be null.
  bool (*has_priority)(const blob& command) = nullptr;
};

} // namespace troupe::service
