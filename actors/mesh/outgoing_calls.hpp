#pragma once

#include "actors/mesh/router_context.hpp"

#include <caf/response_promise.hpp>
#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

namespace troupe::meshes {

/// The messages that a process sends through its proxies, until each has a response or an error.
/// One is sent again only after `frame::RETRY`. `mesh_options` bounds their number, size and age.
class outgoing_calls {
public:
  explicit outgoing_calls(router_context& context) : context_{context}, last_id_{context.run / 2} {}

  bool empty() const {
    return calls_.empty();
  }

  void add(proxied_message message, caf::response_promise promise);
  void on_response(link_id link, const frame& response);
  void on_link_changed(const link_changed& change);
  void on_owners_changed();

  /// Fails all calls.
  void cancel();

private:
  static constexpr std::chrono::milliseconds min_retry_delay{2};
  static constexpr std::chrono::milliseconds max_retry_delay{200};

  struct call {
    destination to;
    const signature* type = nullptr;
    caf::response_promise promise;
    frame request = {};
    time_point deadline = {};
    /// Set while the request may be running.
    std::optional<link_id> sent_on = {};
  };

  /// The unsent calls of one destination, in order.
  struct queue {
    std::set<std::uint64_t> ids;
    /// Why they wait.
    std::string reason;
  };

  /// A link is being opened unless it has an id. After a failure, the next retry opens another.
  struct link_state {
    std::optional<link_id> id;
    std::string status = "connecting";
    bool has_failed = false;
  };

  /// Returns the reason if the call must wait.
  std::optional<std::string> try_send(call& unsent);
  void send_waiting();
  void schedule_retry();
  void expire();
  call take(std::uint64_t id);
  void fail(call failed, kv::error_code code, const std::string& reason);
  void deliver_error(call& failed, const caf::error& error);

  router_context& context_;
  /// Starts at random, so that a response to an earlier run matches no call.
  std::uint64_t last_id_;
  /// By id, which is also the order of their deadlines.
  std::map<std::uint64_t, call> calls_;
  std::size_t payload_bytes_ = 0;
  std::map<destination, queue> waiting_;
  std::map<std::string, link_state> links_;
  std::chrono::milliseconds retry_delay_ = min_retry_delay;
  time_point last_retry_;
  /// The number of the one retry timer that counts, if it is running.
  std::optional<std::uint64_t> retry_timer_;
  std::uint64_t last_timer_ = 0;
  bool has_expiry_timer_ = false;
};

} // namespace troupe::meshes
