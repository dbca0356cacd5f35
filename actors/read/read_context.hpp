#pragma once

#include "actors/runtime/counters/meter.hpp"
#include "messages/ids.hpp"
#include "messages/proto/rpc.pb.h"
#include "messages/service.hpp"
#include "storage/auth/shared_auth_state.hpp"
#include "storage/mvcc/store.hpp"
#include "storage/requests/brief_source.hpp"
#include "storage/requests/request_limits.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>

namespace troupe::read {

/// A streamed response comes in parts of about this size.
inline constexpr std::size_t stream_part_bytes = 512 << 10;

/// The facts about this member that responses contain.
struct read_identity {
  cluster_id cluster;
  member_id member;
  /// `Status.version`.
  std::string version;
  /// Size at which NOSPACE is raised; negative: no limit.
  std::int64_t quota_bytes = 0;
};

/// The data, settings and member status that all reads of one reader use.
struct read_context {
  const mvcc::store& store;
  const storage::engine& engine;
  read_identity identity;
  std::shared_ptr<const auth::shared_auth_state> shared_auth =
    std::make_shared<const auth::shared_auth_state>();
  /// As of the last `take_snapshot`.
  auth::auth_state_ptr auth_state;
  /// Counts for the running read: the keys that other reads scan while it is suspended do not show.
  std::unique_ptr<mvcc::scan_meter> scanned = std::make_unique<mvcc::scan_meter>();
  raft_status raft;
  log_index applied;
  metrics::meter meter;
  /// A read that takes longer is logged and counted as slow.
  std::chrono::nanoseconds slow = std::chrono::nanoseconds::max();
  request_limits limits;
  /// A longer read is left to another reader.
  brevity longest;

  /// Takes a snapshot, and then the auth state, which is therefore at least as new.
  std::shared_ptr<const mvcc::snapshot> take_snapshot();

  void fill(etcdserverpb::ResponseHeader& header) const;

  /// Replies unless there is an error or the response exceeds the limit.
  rpc_answer reply_within_limit(call_id call, errc error,
                                const google::protobuf::MessageLite& response) const;

  /// Counts the keys scanned since `scanned->keys` was `before` as the load of the call.
  void count_scanned(const read_call& call, std::uint64_t before) const;
};

/// @pre the service has validated `body`, or a member's actor has written it.
void parse_body(google::protobuf::MessageLite& message, const blob& body);

/// Refuses a call for `reason`, and writes the audit record.
rpc_answer deny_read(const read_call& call, errc reason);

/// Refuses a read that has met a `storage::read_error`, so that the client tries another member.
rpc_answer refuse_unreadable(const read_call& call);

} // namespace troupe::read
