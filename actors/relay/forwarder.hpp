#pragma once

#include "actors/client/transport/call_of.hpp"
#include "actors/client/transport/connection.hpp"
#include "actors/relay/call_window.hpp"
#include "actors/relay/endpoint_monitor.hpp"
#include "actors/relay/forwarded_stream.hpp"
#include "actors/runtime/counters/counter.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

namespace troupe::relays {

/// Metrics of forwarded calls, without the probes of other relays. Thread-safe.
struct forwarder_counters {
  metrics::counter started;
  metrics::counter rejected;
  metrics::gauge open;
  metrics::gauge held_bytes;
};

struct forwarder_config {
  /// The memory of open calls and their requests. A call that needs more is rejected with "too many
  /// requests". Streams, locks and campaigns may fill three quarters of it.
  std::size_t max_held_bytes = std::size_t{64} << 20;
  /// The memory for the KV responses that are expected. Further KV calls wait.
  std::size_t max_response_bytes = std::size_t{16} << 20;
  /// Open streams, locks and campaigns. One more is rejected with "too many requests". All calls to
  /// an endpoint share one HTTP/2 connection, on which Troupe allows 20,000. Beyond that, gRPC
  /// would queue permission checks and the Unlock that the others wait for.
  std::size_t max_long_lived_calls = 16'000;
  /// See `relay_config`.
  std::vector<std::string> advertise_client_urls = {};
  std::shared_ptr<forwarder_counters> counters = std::make_shared<forwarder_counters>();
};

/// None may be empty. The first two are called before the client gets the response.
struct forwarder_handlers {
  /// Takes the header of a response.
  std::function<void(const etcdserverpb::ResponseHeader& header)> on_header;
  std::function<void(std::int64_t revision)> on_compaction;
  std::function<void(std::vector<rpc_answer>&& answers)> send;
};

/// Forwards the calls of a relay's clients with their tokens, deadlines and cancellations, and
/// returns the upstream's responses and errors unchanged. It lives on the loop, in a `shared_ptr`.
class forwarder : public std::enable_shared_from_this<forwarder> {
public:
  /// `upstream` has no user, and channels with `upstream_identity::anonymous`. It and `endpoints`
  /// must outlive the forwarder.
  forwarder(clients::connection& upstream, endpoint_monitor& endpoints, forwarder_config config,
            forwarder_handlers handlers);

  /// The metadata of `events` has passed `relay_core`. A health check is passed on as a probe.
  void on(const std::vector<call_event>& events);

private:
  struct open_call {
    /// Returns the memory of the call without the backlog of its stream.
    std::size_t fixed_bytes() const;

    call_event start;
    /// Null if the call needs no room in a window.
    call_window* window = nullptr;
    /// Its place in `window->waiting`, until it runs.
    std::list<call_id>::iterator place = {};
    bool is_running = false;
    bool is_read = false;
    /// Its part of `held_bytes_`.
    std::size_t held_bytes = 0;
    clients::operation_ptr unary = {};
    std::unique_ptr<forwarded_stream> stream = {};
  };

  void on(const call_event& event);
  void admit(const call_event& event);
  void classify(open_call& call);
  void run(open_call& call);
  void run_waiting(call_window& window);
  void open_stream(open_call& call, clients::call_options options);
  /// Runs `step` on the stream of a call, and ends the call if it then holds too much.
  void update_stream(call_id id, const std::function<void(forwarded_stream&)>& step);
  void on_response(call_id id, const clients::call_status& status, const blob& response);
  void on_end(call_id id, const clients::call_status& status);
  /// Does not start the calls that wait for the room of this one.
  void remove(call_id id);
  void set_held_bytes(open_call& call, std::size_t bytes);
  /// Starts waiting calls, and sends the answers after the tasks that the loop already has.
  void finish_step();

  clients::connection& upstream_;
  endpoint_monitor& endpoints_;
  forwarder_config config_;
  forwarder_handlers handlers_;
  /// KV calls on single keys, KV calls that return ranges, and snapshots and range streams.
  call_window points_, lists_, transfers_;
  /// Logins can be slow, and a crowd of running ones would fill `max_held_bytes`.
  call_window logins_;
  std::map<call_id, open_call> calls_;
  std::size_t held_bytes_ = 0;
  std::size_t long_lived_calls_ = 0;
  std::vector<rpc_answer> answers_;
  bool is_flush_posted_ = false;
};

} // namespace troupe::relays
