#pragma once

#include "actors/client/transport/call_status.hpp"
#include "actors/client/transport/event_loop.hpp"

namespace troupe::clients {

/// The code of a wait that has reached its limit. Neither Troupe nor etcd sends it.
inline constexpr grpc_code still_blocked = grpc_code::aborted;

/// A wait for other clients, which can be given a time limit.
class limited_wait : public operation {
public:
  /// From `deadline` on, the wait ends with `still_blocked` when a read shows that it would have to
  /// continue. So even a wait of zero gets a free lock. It times out if it has no
  /// result after a further `timeout`.
  virtual void limit(time_point deadline, std::chrono::milliseconds timeout) = 0;
};

using limited_wait_ptr = std::unique_ptr<limited_wait>;

} // namespace troupe::clients
