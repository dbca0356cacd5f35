#pragma once

#include "actors/client/transport/connection.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <utility>
#include <vector>

namespace troupe::relays {

/// Names an upstream stream. Never reused.
enum class upstream_id : std::uint64_t {};

struct stream_command {
  enum class what : std::uint8_t {
    open,
    write,
    half_close,
    cancel,
    /// Cancels the stream, and makes the next one prefer another endpoint.
    fail_over,
  };

  what kind = what::open;
  upstream_id stream = {};
  /// For `write`.
  blob message = {};
  /// For `open`: the method, the token and `require_leader`.
  clients::call_headers headers = {};
};

/// A message of an upstream stream, or its end.
struct stream_report {
  upstream_id stream = {};
  blob message = {};
  std::optional<clients::call_status> end = {};
};

/// Runs upstream streams for an actor, which bounds them and their writes. It lives on the loop.
class upstream_streams {
public:
  using sink = std::function<void(std::vector<stream_report>&&)>;

  /// `upstream` must outlive this object. Unless `is_reachable`, a new stream with `require_leader`
  /// ends at once.
  upstream_streams(clients::connection& upstream, std::function<bool()> is_reachable, sink send)
      : upstream_(upstream), is_reachable_(std::move(is_reachable)), send_(std::move(send)) {}

  /// Ignores a command for a stream that has ended.
  void run(const stream_command& command);

private:
  void open(upstream_id id, const clients::call_headers& headers);
  void report(stream_report event);

  clients::connection& upstream_;
  std::function<bool()> is_reachable_;
  sink send_;
  std::map<upstream_id, clients::connection_stream_ptr> streams_;
  /// The reports of one turn of the loop are sent together.
  std::vector<stream_report> reports_;
  clients::operation_ptr flush_;
};

} // namespace troupe::relays
