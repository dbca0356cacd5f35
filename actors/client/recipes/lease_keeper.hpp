#pragma once

#include "actors/client/transport/connection.hpp"

namespace troupe::clients {

/// Renews a lease once, on a stream of its own. The code is `not_found` if the lease is gone.
[[nodiscard]] operation_ptr
renew_lease(connection& to, std::int64_t lease, call_options options,
            std::function<void(const call_status&, const wire::lease_response&)> done);

struct lease_handlers {
  /// No member lets the lease expire before `valid_until`, which is counted from when the renewal
  /// was sent. May be empty.
  std::function<void(const wire::lease_response& response, time_point valid_until)> on_renewed;
  /// The last callback. The code is `not_found` if the lease is gone, and `deadline_exceeded` if no
  /// renewal succeeded before `valid_until`; the status then carries the connection problem, if
  /// there was one. Any other code is a refusal by the server.
  std::function<void(const call_status& status)> on_lost;
  /// A periodic renewal waits until this returns true. May be empty.
  std::function<bool()> may_renew = {};
};

/// Renews a lease at once and then every third of its TTL, also across lost connections. Destroying
/// the result stops the renewals and leaves the lease to expire.
[[nodiscard]] operation_ptr keep_alive(connection& to, std::int64_t lease, time_point valid_until,
                                       lease_handlers handlers);

} // namespace troupe::clients
