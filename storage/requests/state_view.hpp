#pragma once

#include "messages/ids.hpp"
#include "messages/proto/rpc.pb.h"
#include "storage/mvcc/source.hpp"

#include <boost/container/small_vector.hpp>

namespace troupe::apply {

/// The operations of a request that a quota judges.
struct write_set {
  template <class Request>
  using list = boost::container::small_vector<const Request*, 4>;

  /// On the branches that the request takes.
  list<etcdserverpb::PutRequest> puts = {};
  list<etcdserverpb::DeleteRangeRequest> deletes = {};
  /// On the failure branch of a transaction without comparisons, which never runs. A client asks
  /// in this way whether a put would be accepted.
  list<etcdserverpb::PutRequest> trial_puts = {};
};

/// What a request meets in the state machine beside the keys, as of its place in the log.
class state_view {
public:
  virtual ~state_view() = default;

  /// Whether the lease is granted and not revoked. @pre lease is not 0.
  virtual bool lease_exists(lease_id lease) const = 0;

  /// Whether a quota refuses the writes to `before`.
  virtual bool is_over_quota(const mvcc::source& /*before*/, const write_set& /*writes*/) const {
    return false;
  }
};

} // namespace troupe::apply
