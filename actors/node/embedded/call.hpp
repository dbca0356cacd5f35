#pragma once

#include "actors/client/transport/channel.hpp"
#include "actors/node/embedded/edge.hpp"

#include <cstddef>
#include <cstdint>
#include <memory>

namespace troupe::embedded {

class session;

/// Stands for the address of an embedded client in logs.
inline constexpr const char* remote_name = "embedded";

/// Returns etcd's code and text for an error.
clients::call_status status_for(errc error, rpc_method method);

/// Returns the refusal of a request message that is above the limit; else ok.
clients::call_status check_size(const blob& message, const connection_limits& limits);

/// Returns the message of an answer that is no bundle, joined with its tail.
blob whole_message(const rpc_answer& answer);

/// The part that unary calls and streams share: the id, the deadline, cancellation and counters.
class call {
public:
  call(std::shared_ptr<session> on, const clients::call_headers& headers);

  /// Cancels the call on the node if it is still open there.
  virtual ~call();

  call(const call&) = delete;
  call& operator=(const call&) = delete;

  /// These two run callbacks, which may destroy the call.
  void on_answer(charged_answer&& received);
  void on_edge_closed();

protected:
  /// The node has sent an answer. If `end` is not null, it is the last, and the call is closed.
  virtual void on_step(charged_answer&& received, clients::call_status* end) = 0;

  /// The deadline has passed. The call is closed, and may have been closed before.
  virtual void on_deadline(clients::call_status status) = 0;

  /// Does nothing once the call is closed.
  void send(call_event::what kind, blob body = {});

  /// Closes the call and cancels it on the node.
  void cancel(grpc_code code);

  /// Returns whether the call has sent its `request` or `open`.
  bool has_started() const {
    return first_batch_ != 0;
  }

  bool is_open() const {
    return open_;
  }

  const rpc_shape& shape() const {
    return shape_;
  }

  clients::event_loop& loop() const;
  const edge_settings& settings() const;

  /// Makes sure that `on_deadline` is not called.
  void drop_deadline() {
    deadline_timer_.reset();
  }

private:
  void close(grpc_code code, std::size_t response_bytes = 0);

  std::shared_ptr<session> session_;
  const rpc_shape& shape_;
  call_id id_;
  std::shared_ptr<const call_metadata> metadata_;
  /// On the loop's clock.
  time_point created_;
  /// On the node's clock.
  time_point node_deadline_ = time_point::max();
  clients::operation_ptr deadline_timer_;
  /// The session's batch that has the first event.
  std::uint64_t first_batch_ = 0;
  /// For the log, if the call is slow. Empty for a stream of requests.
  blob request_;
  /// As in `rpc_answer`.
  bool only_read_ = false;
  bool open_ = true;
};

} // namespace troupe::embedded
