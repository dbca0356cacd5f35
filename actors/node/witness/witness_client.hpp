#pragma once

#include "actors/client/transport/call_of.hpp"
#include "actors/client/transport/connection.hpp"
#include "actors/node/witness/witness_target.hpp"
#include "messages/witness.hpp"

#include <chrono>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <vector>

namespace troupe {

/// Executes a member's requests at its witness, on a thread of its own. It never resends a swap
/// that may have been executed.
class witness_client {
public:
  /// Runs on the client's thread.
  using response_handler = std::function<void(witness_response)>;

  witness_client(witness_target target, cluster_id own_cluster,
                 std::chrono::milliseconds election_timeout, response_handler respond);
  ~witness_client();

  /// Cancels the previous request, so at most one is queued. Thread-safe, and does not block.
  void submit(const witness_request& request);

  /// Ends the thread and destroys the handler. Later requests are dropped.
  void stop();

private:
  struct attempt {
    std::unique_ptr<clients::connection> connection;
    clients::operation_ptr call;
  };

  std::unique_ptr<clients::connection> connect();
  void send_queued();
  /// Sends the request on the last attempt's connection. An urgent read that gets no prompt
  /// response is also sent to the next endpoint.
  void send(const witness_request& request, time_point deadline);
  /// Sets the times of the next write check and the next connection from a call's outcome.
  void schedule_checks(const clients::call_status& status, bool checked_writes);
  void finish(const witness_request& request, const clients::call_status& status,
              const etcdserverpb::TxnResponse& result);

  witness_target target_;
  const cluster_id own_cluster_;
  const std::chrono::milliseconds election_timeout_;
  const std::shared_ptr<clients::io_loop> loop_ = clients::make_thread_loop();
  std::mutex mutex_; // guards `queued_`; the members after that belong to the loop
  std::optional<witness_request> queued_;
  response_handler respond_;
  /// At most one per endpoint. Only the first outlasts a request.
  std::vector<attempt> attempts_;
  clients::operation_ptr hedge_timer_;
  std::uint32_t spread_ = clients::next_spread();
  /// Set while calls get no response. From this time on, the connection counts as dead.
  time_point reconnect_at_ = time_point::max();
  /// From this time on, a read also checks that the witness would accept a write.
  time_point write_check_at_ = time_point::min();
};

} // namespace troupe
