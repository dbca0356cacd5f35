#pragma once

#include "messages/errc.hpp"
#include "messages/proto/rpc.pb.h"
#include "messages/rpc.hpp"
#include "storage/auth/auth_state.hpp"
#include "storage/requests/kubernetes_txn.hpp"

#include <cstdint>
#include <string>

namespace troupe::service {

/// What the request of a call asks for, as far as it alone says.
struct judged_request {
  errc error = errc::none;
  /// For the client in place of the text of `error`, if not empty.
  std::string detail;
  /// It changes nothing, so that a reader can answer it.
  bool reads = false;
  /// Of a read: this member may answer from its own state, whoever leads.
  bool serializable = false;
  /// Of a read: it costs little.
  bool point = false;
  /// Of a transaction or a v2 write: it can add data.
  bool puts = false;
  kubernetes_txn kubernetes = kubernetes_txn::none;
  /// Of a write: what is proposed in place of the client's bytes, if not empty.
  std::string completed;
};

/// Reads the requests of the calls that become reads or commands of the log, and refuses what is
/// wrong by itself.
class request_judge {
public:
  /// @param max_txn_ops operations per level of a transaction. @param min_lease_seconds leases get
  /// at least this. @param seed for ids of leases where the client leaves the choice.
  request_judge(std::uint32_t max_txn_ops, std::int64_t min_lease_seconds, std::uint64_t seed);

  /// @pre `rpc_table` gives its method the path `proposal` or `either`, or a read path.
  judged_request judge(const call_event& call);

  /// Checks the caller's permissions for the range, put, delete or transaction that was judged
  /// last. The keys of its leases are checked when it is applied. Other methods pass.
  errc check_keys(rpc_method method, const auth::auth_state& state, const caller& sender) const;

  /// Whether this message of a watch stream asks for a range that the caller may not read.
  static bool forbids_watch(const blob& body, const auth::auth_state& state, const caller& sender);

private:
  judged_request judge_read(const call_event& call);
  judged_request judge_txn(const blob& body);
  judged_request judge_grant(const blob& body);

  std::uint32_t max_txn_ops_;
  std::int64_t min_lease_seconds_;
  /// The id that a client was last given.
  std::int64_t last_lease_;

  // Parsed into again and again, so that their buffers stay.
  etcdserverpb::RangeRequest range_;
  etcdserverpb::PutRequest put_;
  etcdserverpb::DeleteRangeRequest delete_range_;
  etcdserverpb::TxnRequest txn_;
  etcdserverpb::CompactionRequest compaction_;
  etcdserverpb::LeaseGrantRequest grant_;
  etcdserverpb::LeaseRevokeRequest revoke_;
  etcdserverpb::AlarmRequest alarm_;
  etcdserverpb::DowngradeRequest downgrade_;
};

} // namespace troupe::service
