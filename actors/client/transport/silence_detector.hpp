#pragma once

#include "actors/client/transport/channel.hpp"
#include "actors/client/transport/wait_list.hpp"

namespace troupe::clients {

/// Detects a member that hangs while its connection stays open.
///
/// It sends a health check when nothing has arrived for a quarter of the timeout while a call is
/// open, or for one and a half timeouts while only watches are. If nothing arrives in the next
/// three quarters either, the member is silent. An HTTP/2 ping would not do: etcd disconnects a
/// client that sends one more often than every 5 s.
class silence_detector {
public:
  silence_detector(event_loop& loop, channel& to, std::chrono::nanoseconds timeout)
      : loop_{loop}, channel_{to}, timeout_{timeout} {}

  /// Registers a call or stream that has been sent, until the result is destroyed.
  [[nodiscard]] operation_ptr add(rpc_method method, wait_list::callback on_silence);

private:
  struct group {
    wait_list open;
    /// When `open` last ceased to be empty.
    time_point since;
  };

  time_point next_probe() const;
  void schedule();
  void probe();

  event_loop& loop_;
  channel& channel_;
  const std::chrono::nanoseconds timeout_;
  group calls_, watches_;
  time_point probed_at_;
  time_point timer_due_ = time_point::max();
  operation_ptr timer_, probe_;
};

} // namespace troupe::clients
