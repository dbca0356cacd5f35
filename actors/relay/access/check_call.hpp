#pragma once

#include "actors/client/transport/connection.hpp"
#include "actors/relay/access/access_core.hpp"
#include "messages/errc.hpp"
#include "storage/mvcc/key_range.hpp"

#include <functional>
#include <vector>

namespace troupe::relays {

/// Receives the result for `access_core::on_checked`, and the status behind it.
using check_handler = std::function<void(errc, const clients::call_status&)>;

/// Asks the upstream whether `options.token` may read all of `ranges`, without reading a key.
///
/// The request is a read-only transaction with the ranges in its failure branch and no compares:
/// the cluster checks the permissions of both branches, but executes only the empty one. It is
/// linearizable, so a member that lags or is cut off cannot confirm a revoked permission.
[[nodiscard]] clients::operation_ptr check_read_permission(clients::connection& upstream,
                                                           std::vector<mvcc::key_range> ranges,
                                                           clients::call_options options,
                                                           check_handler done);

using watch_check_handler = std::function<void(const clients::call_status&, const ticket_grant&)>;

/// Asks the same with `Relay.CheckWatch`, which etcd and older members and relays do not have.
[[nodiscard]] clients::operation_ptr check_watch_permission(clients::connection& upstream,
                                                            const access_check& check,
                                                            clients::call_options options,
                                                            watch_check_handler done);

/// Returns the error of a check or a login; `errc::unhealthy` if it is none that matters here.
errc auth_error_of(const clients::call_status& status);

} // namespace troupe::relays
