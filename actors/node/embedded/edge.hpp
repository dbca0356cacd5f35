#pragma once

#include "actors/admission/output_budget.hpp"
#include "actors/edge/protocol/connection_limits.hpp"
#include "actors/grpc/status_table.hpp"
#include "actors/runtime/counters/rpc_counters.hpp"
#include "messages/clock.hpp"
#include "messages/rpc.hpp"

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <unordered_map>
#include <vector>

/// The way from a client in this process to a node, without a socket:
///
///   channel -> session ---call_batch---> edge ---> service actor
///              (client's loop)            | inbox <--rpc_answers-- any actor that answers
namespace troupe::embedded {

struct edge_settings {
  /// The `call_id::edge` of its calls.
  std::uint32_t number = 0;
  /// Only the limits for one call apply.
  connection_limits limits = {};
  std::shared_ptr<const clock> time;
  std::shared_ptr<output_budget> output = std::make_shared<output_budget>();
  std::shared_ptr<metrics::rpc_counters> counters = std::make_shared<metrics::rpc_counters>();
};

/// An answer on its way to a client. It must not outlive its edge.
struct charged_answer {
  rpc_answer answer;
  /// Empty if the answer ends its call.
  output_charge charge;
};

/// Passes calls from clients to the actors of a node, and their answers back. A node has a new edge
/// after each internal restart. A closed edge refers to no actor, so clients may keep it for any
/// time. Thread-safe.
class edge {
public:
  /// `to_service` must not block or call the edge.
  edge(edge_settings settings, std::function<void(call_batch&&)> to_service);

  const edge_settings& settings() const {
    return settings_;
  }

  // -- For the node

  /// Puts answers into their clients' inboxes. Those for a client that has left are dropped.
  void deliver(std::vector<rpc_answer>&& answers);

  /// Makes `is_accepting` false. Open calls continue.
  void stop_accepting();

  /// Lets open calls finish until `deadline`, except those that only a client would end. Then wakes
  /// all clients. `to_service` is destroyed when this returns.
  void close(std::chrono::steady_clock::time_point deadline = {});

  // -- For clients

  bool is_accepting() const {
    return accepting_.load();
  }

  /// Returns the number of a new client. `wake` is called on any thread when the client has to call
  /// `take`, possibly still after `leave`.
  std::uint32_t join(std::function<void()> wake);
  void leave(std::uint32_t client);

  /// Returns the id of a client's call. `sequence` must be below 2^63.
  call_id id_of(std::uint32_t client, std::uint64_t sequence) const;
  static std::uint64_t sequence_of(const call_id& call);

  /// Returns false, and sends nothing, if the edge is closed.
  bool send(std::vector<call_event>&& events);

  /// Swaps the client's inbox with `answers`, which must be empty. Returns false if the edge is
  /// closed.
  bool take(std::uint32_t client, std::vector<charged_answer>& answers);

  /// These feed the metrics. `close` waits for the end of each call that has started.
  void count_start(rpc_method method);
  void count_request(rpc_method method);
  void count_responses(rpc_method method, std::uint32_t messages);
  void count_end(rpc_method method, grpc_code code, std::chrono::nanoseconds took, bool only_read);

private:
  using waker = std::shared_ptr<const std::function<void()>>;

  /// Holds one answer per unary call, and what the flow control of each stream lets through.
  struct inbox {
    std::vector<charged_answer> answers;
    waker wake;
  };

  const edge_settings settings_;
  std::atomic<bool> accepting_ = true;

  /// Held during a send, which keeps the node from destroying its actor system.
  std::mutex service_mutex_;
  std::function<void(call_batch&&)> to_service_;

  std::mutex inbox_mutex_;
  std::unordered_map<std::uint32_t, inbox> inboxes_;
  std::uint32_t last_client_ = 0;
  bool closed_ = false;

  /// Also guards `settings_.counters`, which allow one writer.
  std::mutex count_mutex_;
  std::size_t finite_calls_ = 0;
  std::condition_variable drained_;
};

} // namespace troupe::embedded
