#include "actors/relay/leases/upstream_streams.hpp"

namespace troupe::relays {

void upstream_streams::run(const stream_command& command) {
  using what = stream_command::what;
  if (command.kind == what::open)
    return open(command.stream, command.headers);
  const auto found = streams_.find(command.stream);
  if (found == streams_.end())
    return;
  if (command.kind == what::write)
    return found->second->write(command.message);
  if (command.kind == what::half_close)
    return found->second->close_writes();
  if (command.kind == what::fail_over)
    found->second->avoid_endpoint();
  streams_.erase(found);
}

void upstream_streams::open(upstream_id id, const clients::call_headers& headers) {
  const auto on_end = [this, id](const clients::call_status& status) {
    report({.stream = id, .end = status});
    streams_.erase(id);
  };
  if (headers.require_leader && !is_reachable_())
    return on_end({grpc_code::unavailable, std::string{status_of(errc::no_leader).text}});
  streams_[id] = upstream_.open(
    headers.method, {.require_leader = headers.require_leader, .token = headers.token},
    {.on_message = [this, id](const blob& message) { report({id, message}); }, .on_end = on_end});
}

void upstream_streams::report(stream_report event) {
  if (reports_.empty())
    flush_ = upstream_.loop().start_timer(upstream_.loop().now(),
                                          [this] { send_(std::exchange(reports_, {})); });
  reports_.push_back(std::move(event));
}

} // namespace troupe::relays
