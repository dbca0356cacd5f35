#pragma once

#include "actors/relay/endpoint_channel.hpp"

#include <chrono>
#include <cstddef>
#include <deque>
#include <functional>
#include <string>
#include <vector>

namespace troupe::relays {

/// Probes the endpoints of a relay, and keeps its calls away from those that lead back to it or do
/// not lead to a cluster. It lives on the loop, and must outlive its channels and operations.
///
/// A probe is a gRPC health check with a relay path. A member answers it; a relay passes it on to
/// all endpoints in use. An endpoint becomes usable after two probes, and carries other relays'
/// probes after the first. So of several relays that would close a cycle at the same time, at least
/// one sees the cycle. Usable endpoints are probed again about once a second.
class endpoint_monitor {
public:
  /// `endpoints` need `name` and `channel`. With `requires_auth`, a probe passes only if the
  /// endpoint also reports that auth is enabled.
  endpoint_monitor(clients::event_loop& loop, std::string relay_id,
                   std::vector<upstream_endpoint> endpoints, bool requires_auth = false);

  endpoint_monitor(const endpoint_monitor&) = delete;
  endpoint_monitor& operator=(const endpoint_monitor&) = delete;

  /// Returns one channel per endpoint from index `first` on, for a `connection`. All share the
  /// endpoints' transports.
  clients::channel_list make_channels(upstream_identity identity, std::size_t first = 0);

  /// Returns whether an endpoint that is not retired has this name.
  bool has(const std::string& name) const;

  /// Puts an endpoint in the place of a retired one, or else at the end.
  void add(upstream_endpoint endpoint);

  /// Retires the endpoints from `add` whose name fails `keep`, and ends their streams.
  void retire_unless(const std::function<bool(const std::string& name)>& keep);

  /// Returns whether an endpoint is usable and connected.
  bool has_ready_endpoint();

  /// Passes on the probe of a downstream relay. It fails if any endpoint leads back to that relay,
  /// or if none leads to a cluster.
  [[nodiscard]] clients::operation_ptr
  pass_probe(const std::string& path, time_point deadline,
             std::function<void(const clients::call_status&)> done);

private:
  void probe(std::size_t index);
  void check_auth(std::size_t index);
  void on_probe(std::size_t index, const clients::call_status& status);
  void refuse(upstream_endpoint& endpoint, const std::string& reason);
  void probe_after(std::size_t index, std::chrono::nanoseconds delay);

  clients::event_loop& loop_;
  std::string relay_id_;
  bool requires_auth_;
  /// Differs between relays, so that their probes do not stay in step.
  std::chrono::nanoseconds interval_;
  /// The number of the constructor's endpoints, which come first.
  std::size_t configured_;
  std::deque<upstream_endpoint> endpoints_;
  /// For each endpoint, its probe or the timer of the next one.
  std::vector<clients::operation_ptr> probes_;
};

} // namespace troupe::relays
