#pragma once

#include "actors/client/transport/channel.hpp"

#include <cstdint>
#include <memory>
#include <set>
#include <string>

namespace troupe::relays {

class endpoint_stream;

/// One endpoint of a relay, and the result of its probes.
struct upstream_endpoint {
  enum class verdict : std::uint8_t {
    /// No probe has passed yet, or the last one was refused.
    unusable,
    /// One probe has passed. It carries the probes of other relays, but no calls yet.
    candidate,
    usable,
  };

  /// Ends the open streams as UNAVAILABLE, with `problem`.
  void end_streams();

  std::string name;
  std::unique_ptr<clients::channel> channel;
  verdict probed = verdict::unusable;
  /// Why the last probe failed; empty if it did not.
  std::string problem = {};
  std::set<endpoint_stream*> streams = {};
  /// It has left the member list. Its channels are closed until another endpoint takes its place.
  bool retired = false;
};

/// The user that a call without a token may have upstream.
enum class upstream_identity : std::uint8_t {
  /// The common name of the relay's certificate.
  relay,
  /// None: every call has the metadata that makes etcd and Troupe ignore the certificate.
  anonymous,
};

/// Returns a channel to `endpoint` that is ready only while the endpoint is usable, and that adds
/// `relay_id` to the relay path of every call. `loop` and `endpoint` must outlive it.
std::unique_ptr<clients::channel> make_endpoint_channel(clients::event_loop& loop,
                                                        upstream_endpoint& endpoint,
                                                        std::string relay_id,
                                                        upstream_identity identity);

} // namespace troupe::relays
