#pragma once

#include "messages/auth.hpp"
#include "messages/errc.hpp"
#include "messages/ids.hpp"
#include "storage/auth/auth_state.hpp"

#include <vector>

/// Permissions of KeepAlive, TimeToLive and Leases. A lease has no owner: a caller needs an
/// identity, and access to every key that is attached to the lease.
namespace troupe::lease {

/// Returns whether `auth::check_lease` passes for every lease, which needs no read of the store.
bool may_access_all_leases(const auth::auth_state& state, const caller& sender,
                           auth::access wanted);

struct renewal_check {
  lease_id lease;
  caller_ptr sender;
  /// The caller may lose its permission by an entry up to this one.
  log_index final_at;
};

/// To a reader: may these callers renew these leases?
struct renewal_check_request {
  std::vector<renewal_check> renewals;
};

/// The result of `auth::check_lease` for each renewal, in the order of the request.
struct renewal_check_reply {
  std::vector<errc> verdicts;
};

} // namespace troupe::lease
