#pragma once

#include "actors/client/transport/call_status.hpp"
#include "actors/client/transport/event_loop.hpp"
#include "messages/blob.hpp"
#include "messages/rpc_method.hpp"

#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace troupe::clients {

/// What a call sends besides its messages.
struct call_headers {
  rpc_method method = rpc_method::kv_range;
  /// On the loop's clock. The call then ends with `deadline_exceeded`.
  time_point deadline = time_point::max();
  /// Empty: none.
  std::string token = {};
  /// A member without a leader refuses the call, or ends the stream.
  bool require_leader = false;
  /// Further gRPC metadata.
  std::vector<std::pair<std::string, std::string>> metadata = {};
};

/// Receives the status of a unary call and, on success, the serialized response.
using response_handler = std::function<void(const call_status&, const blob& response)>;

struct stream_handlers {
  std::function<void(const blob& message)> on_message;
  /// The last callback. Follows all messages, so a paused stream may defer it.
  std::function<void(const call_status&)> on_end;
  /// Called for each write when the transport has taken it. May be empty.
  std::function<void()> on_written = {};
};

/// A call with a stream of messages in one or both directions.
class stream : public operation {
public:
  /// Queues a serialized message. The caller bounds the queue, with `on_written`. A method that
  /// takes one request needs one write and then `close_writes`.
  virtual void write(blob message) = 0;
  virtual void close_writes() = 0;

  /// No message is delivered while the stream is paused. Flow control then slows the server down.
  virtual void pause() = 0;
  virtual void resume() = 0;
};

using stream_ptr = std::unique_ptr<stream>;

/// The transport to one member: gRPC, or messages to a node in this process. It repeats no call.
/// It must outlive its operations.
class channel {
public:
  virtual ~channel() = default;

  /// A `failed` channel tries again. A `closed` one will never be ready.
  enum class state : std::uint8_t { connecting, ready, failed, closed };

  /// Returns the state, and starts to connect if there is no connection. Must be cheap: it is
  /// called before each call, and polled while no channel is ready.
  virtual state connect() = 0;

  /// Returns when bytes last arrived from the member, if the channel records that.
  virtual time_point last_received() const {
    return {};
  }

  /// Makes later calls use a new connection. Those in progress keep the old one.
  virtual void replace_connection() {}

  /// Finds out why the channel is not ready, and passes a status with `connection_problem`.
  [[nodiscard]] virtual operation_ptr diagnose(std::function<void(const call_status&)> done) = 0;

  [[nodiscard]] virtual operation_ptr call(const call_headers& headers, blob request,
                                           response_handler done) = 0;

  [[nodiscard]] virtual stream_ptr open(const call_headers& headers, stream_handlers handlers) = 0;
};

using channel_list = std::vector<std::unique_ptr<channel>>;

} // namespace troupe::clients
