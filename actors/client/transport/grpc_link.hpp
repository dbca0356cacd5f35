#pragma once

#include "actors/client/transport/grpc_broker.hpp"

#include <map>
#include <memory>
#include <mutex>

namespace troupe::clients {

/// One connection as its event loop sees it. It sends the commands of one turn of the loop to its
/// `grpc_broker` as one message, and runs the callbacks of the calls. Each running call shares the
/// link, and the connection is closed when the last owner releases it.
class grpc_link : public std::enable_shared_from_this<grpc_link> {
public:
  /// Receives the events `ready` and `unusable`. May release the link.
  using observer = std::function<void(const grpc_event&)>;

  grpc_link(std::shared_ptr<event_loop> loop, std::shared_ptr<caf::actor_system> system);
  ~grpc_link();

  /// Starts to connect. To be called once, before any call. Sets `config.on_events`.
  void connect(grpc_broker_config config, observer on_change);

  void remove_observer() {
    on_change_ = nullptr;
  }

  /// See `channel`.
  operation_ptr call(const call_headers& headers, blob request, response_handler done);
  stream_ptr open(const call_headers& headers, stream_handlers handlers);

private:
  class running_call;
  class unary_call;
  class streaming_call;

  /// The broker's access to the loop. It must not own the loop, whose destructor may wait for it.
  struct loop_access {
    std::mutex mutex;
    /// Null once the link is destroyed.
    event_loop* loop = nullptr;
  };

  void send(grpc_command command);
  void deliver(grpc_event& event);

  const std::shared_ptr<event_loop> loop_;
  const std::shared_ptr<caf::actor_system> system_;
  const std::shared_ptr<loop_access> access_ = std::make_shared<loop_access>();
  grpc_broker broker_;
  observer on_change_;
  grpc_commands unsent_;
  std::uint64_t calls_started_ = 0;
  std::map<grpc_call_id, running_call*> calls_;
  /// A stream acknowledges its messages once it has delivered this much.
  std::size_t acknowledge_bytes_ = 0;
  /// See `grpc_options`. May be null.
  std::shared_ptr<const response_clock> progress_;
};

} // namespace troupe::clients
