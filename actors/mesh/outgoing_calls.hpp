#pragma once

#include "actors/mesh/router_context.hpp"

#include <caf/expected.hpp>
#include <caf/response_promise.hpp>
#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

namespace troupe::meshes {

/// The messages that a process sends through its proxies, until each has a response or an error.
/// One is sent again only after `frame::RETRY` or `frame::CLOSING`. `mesh_options` bounds their
/// number, size and age.
class outgoing_calls {
public:
  explicit outgoing_calls(router_context& context) : context_{context}, last_id_{context.run / 2} {}

  std::size_t size() const {
    return calls_.size();
  }

  std::size_t unsent() const {
    return loads_.contains(std::nullopt) ? loads_.at(std::nullopt).calls : 0;
  }

  void add(proxied_message message, caf::response_promise promise, std::uint32_t depth);
  void on_response(link_id link, const frame& response);
  void on_link_changed(const link_changed& change);
  void on_owners_changed();

  /// Fails all calls.
  void cancel();

private:
  static constexpr std::chrono::milliseconds min_retry_delay{2};
  static constexpr std::chrono::milliseconds max_retry_delay{200};

  /// The calls of one destination.
  struct queue {
    std::set<std::uint64_t> unsent;
    std::size_t sent = 0;
    /// Of those.
    std::size_t sent_to_former_owners = 0;
    /// Why the unsent ones wait.
    std::string reason;
    /// After `frame::RETRY`, until the next retry.
    bool is_paused = false;
  };

  using queue_map = std::map<destination, queue>;

  struct call {
    queue_map::iterator to;
    const signature* type = nullptr;
    caf::response_promise promise;
    time_point deadline;
    /// Under overload, a call with less time left is refused instead of begun.
    std::chrono::nanoseconds time_to_respond;
    frame request = {};
    /// Set while the request may be running.
    std::optional<link_id> sent_on = {};
    /// Of the owner that it was sent to.
    lease_id lease = {};
    /// That is no longer the owner, so the call does not count towards the window.
    bool has_former_owner = false;
  };

  struct load {
    std::size_t calls = 0;
    std::size_t bytes = 0;
  };

  /// A link is being opened unless it has an id. After a failure, the next retry opens another.
  struct link_state {
    std::optional<link_id> id;
    std::string status = "connecting";
    bool has_failed = false;
    /// After `frame::CLOSING`.
    bool is_closing = false;
  };

  /// For a reminder, whose response a full connection may drop. Its owner ignores the frame while
  /// it serves the reminder.
  void repeat_frame_later(std::uint64_t id);
  /// Returns the reason if the call must wait.
  std::optional<std::string> try_send(call& unsent);
  void send_queue(queue& waiting);
  void send_nested(queue& waiting);
  void send_waiting();
  /// Makes a call that has reached no actor wait again.
  void take_back(call& sent);
  void schedule_retry();
  void schedule_expiry();
  void expire();
  /// Fails the calls to former owners whose lease had ended at the previous check.
  void check_former_owners(const std::set<lease_id>& ended);
  /// Add a call to its queue and load, or remove it, according to `sent_on`.
  void count(const call& added);
  void uncount(const call& removed);
  void fail(std::uint64_t id, kv::error_code code, const std::string& reason);
  void finish(std::uint64_t id, caf::expected<caf::message> response);

  router_context& context_;
  /// Starts at random, so that a response to an earlier run matches no call.
  std::uint64_t last_id_;
  std::map<std::uint64_t, call> calls_;
  std::set<std::pair<time_point, std::uint64_t>> deadlines_;
  /// Of the one expiry timer that counts.
  time_point next_expiry_ = time_point::max();
  queue_map queues_;
  /// By `call::sent_on`. Each has its own limits, so a lost process does not block the others.
  std::map<std::optional<link_id>, load> loads_;
  std::map<std::string, link_state> links_;
  std::chrono::milliseconds retry_delay_ = min_retry_delay;
  time_point last_retry_;
  /// The number of the one retry timer that counts, if it is running.
  std::optional<std::uint64_t> retry_timer_;
  std::uint64_t last_timer_ = 0;
  bool checks_former_owners_ = false;
};

} // namespace troupe::meshes
