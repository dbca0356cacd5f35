#pragma once

#include "actors/client/transport/connection.hpp"

namespace troupe::clients {

struct watch_handlers {
  /// Events or a progress notification (no events). Each event comes once and in order, and a
  /// transaction is never split, also if the server sends fragments. A notification follows all
  /// events up to its revision, which is at least that of the response before it.
  std::function<void(wire::watch_response&& response)> on_response;
  /// The last callback. If the server canceled the watch, for example after a compaction, `status`
  /// is ok and `canceled` is its response. Otherwise it refused the stream or the login.
  std::function<void(const call_status& status, const wire::watch_response& canceled)> on_end;
  /// A member has created the watch, first or after an interruption. May be empty.
  std::function<void(const wire::response_header& header)> on_created = {};
  /// A stream ended or could not be opened, and the watch tries again. May be empty.
  std::function<void(const call_status& status)> on_interrupted = {};
};

/// How a watch treats the response to `request_progress`. etcd before 3.4.31 and 3.5.13 may send it
/// ahead of older events.
enum class requested_progress : std::uint8_t {
  /// Checks the member's version first. If that is too old, the notification is lowered to the last
  /// revision that the watch is known to have reached, and the server's revision follows in a
  /// second
  /// notification once `progress_barrier` has confirmed it.
  verified,
  /// Delivers notifications as the server sent them, without the guarantees of `on_response`. The
  /// watch does not resume from a requested one.
  unverified,
  /// As `verified`, but drops the request if the version check fails for now, so that a slow member
  /// is not taken for an old etcd. The caller repeats its requests.
  verified_or_dropped,
};

/// One watch on a stream of its own. When the stream is lost or its member has no leader, the watch
/// continues at the next revision on another stream, for as long as that takes.
class resumable_watch : public operation {
public:
  /// No response is delivered while the watch is paused, and the server is slowed down.
  virtual void pause() = 0;
  virtual void resume() = 0;

  /// Asks for a progress notification, as soon as the watch is created. A server ignores the
  /// request while the watch catches up or its start revision is in the future, and an interruption
  /// may drop it.
  virtual void request_progress() = 0;

  /// Returns the revision at which a new stream would start; 0 until a watch "from now" is created.
  virtual std::int64_t next_revision() const = 0;

  /// Returns whether the member may be an etcd whose progress needs `progress_barrier`. False until
  /// progress has been requested.
  virtual bool has_unordered_progress() const = 0;
};

/// Only the token and the metadata of `options` are used.
[[nodiscard]] std::unique_ptr<resumable_watch>
start_watch(connection& to, wire::watch_request request, watch_handlers handlers,
            call_options options = {}, requested_progress progress = requested_progress::verified);

/// Starts several watches on one stream. The requests have a start revision and no watch id, so a
/// response's watch id is the position of its request. They pause, report progress and end
/// together.
[[nodiscard]] std::unique_ptr<resumable_watch>
start_watches(connection& to, std::vector<wire::watch_request> requests, watch_handlers handlers);

/// Whether a relay has ended a stream because its cluster was restored or replaced.
inline bool is_relay_reset(const call_status& status) {
  return status.code == grpc_code::failed_precondition && status.message.starts_with("relay: ");
}

} // namespace troupe::clients
