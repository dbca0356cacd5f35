#pragma once

#include "actors/client/transport/grpc_socket.hpp"

#include <map>
#include <memory>

namespace troupe::clients {

/// The calls of one connection: their callbacks, deadlines and unread messages. Each running call
/// shares the link, and the connection is closed when the last owner releases it.
class grpc_link : public std::enable_shared_from_this<grpc_link> {
public:
  /// Receives the events `ready` and `unusable`. May release the link.
  using observer = std::function<void(const grpc_event&)>;

  explicit grpc_link(std::shared_ptr<io_loop> loop) : loop_{std::move(loop)} {}

  /// Starts to connect. To be called once, before any call.
  void connect(grpc_socket_config config, observer on_change);

  void remove_observer() {
    on_change_ = nullptr;
  }

  /// See `channel`.
  time_point last_received() const {
    return socket_->last_received();
  }

  operation_ptr call(const call_headers& headers, blob request, response_handler done);
  stream_ptr open(const call_headers& headers, stream_handlers handlers);

private:
  class running_call;
  class unary_call;
  class streaming_call;

  void deliver(grpc_event& event);

  const std::shared_ptr<io_loop> loop_;
  std::shared_ptr<grpc_socket> socket_;
  observer on_change_;
  std::uint64_t calls_started_ = 0;
  std::map<grpc_call_id, running_call*> calls_;
  /// A stream acknowledges its messages once it has delivered this much.
  std::size_t acknowledge_bytes_ = 0;
  /// See `grpc_options`. May be null.
  std::shared_ptr<const response_clock> progress_;
};

} // namespace troupe::clients
