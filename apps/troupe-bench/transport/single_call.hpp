#pragma once

#include "apps/troupe-bench/transport/event_loop.hpp"

/// Calls outside a load. Each runs the loop, with its jobs, until the call has ended.
namespace troupe::bench {

/// Passes each response to `on_response`. Logs in and tries again if the token has expired.
stream_end call(event_loop& loop, connection& over, rpc_method method, std::string_view request,
                std::function<void(std::string_view)> on_response);

/// @throws run_failed with `what` and the status, unless that is OK.
void require_ok(const stream_end& end, const std::string& what);

struct key_count {
  std::int64_t keys = 0, revision = 0;
};

/// Counts the keys with `prefix`, linearizably. @throws run_failed
key_count count_keys(event_loop& loop, connection& over, const std::string& prefix);

/// @throws run_failed
void compact(event_loop& loop, connection& over, std::int64_t revision);

/// @throws run_failed if a key has `prefix`.
void require_empty_prefix(event_loop& loop, connection& over, const std::string& prefix);

/// For loads that compact. @throws run_failed if the store has a key.
void require_empty_store(event_loop& loop, connection& over);

} // namespace troupe::bench
