#pragma once

#include "messages/ids.hpp"
#include "messages/proto/rpc.pb.h"
#include "storage/auth/auth_state.hpp"

#include <functional>

/// The permissions that each key-value request needs. Pure.
namespace troupe::auth {

/// Returns whether the caller may write every key that is attached to a lease. If it is empty,
/// leases are not checked; that is for admission, which cannot read the store.
using lease_check = std::function<bool(lease_id)>;

bool allows(const permissions& granted, const etcdserverpb::RangeRequest& request);

bool allows(const permissions& granted, const etcdserverpb::DeleteRangeRequest& request);

bool allows(const permissions& granted, const etcdserverpb::PutRequest& request,
            const lease_check& may_use = {});

/// Checks the comparisons and both branches at every depth, whichever would run.
bool allows(const permissions& granted, const etcdserverpb::TxnRequest& request,
            const lease_check& may_use = {});

/// Checks the caller's token, then `allows`. @returns none, or why the request is refused.
template <class Request, class... LeaseCheck>
errc check_request(const auth_state& state, const caller& sender, const Request& request,
                   const LeaseCheck&... may_use) {
  if (const auto error = state.check_key_caller(sender); error != errc::none)
    return error;
  const auto& granted = state.permissions_of(sender);
  return granted.unrestricted || allows(granted, request, may_use...) ? errc::none
                                                                      : errc::permission_denied;
}

} // namespace troupe::auth
