#pragma once

#include "actors/client/transport/channel.hpp"
#include "actors/client/transport/silence_detector.hpp"

#include <deque>
#include <optional>
#include <vector>

namespace troupe::clients {

/// Selects the endpoint for the calls of a connection: the first that is ready, until it fails.
class endpoint_selector {
public:
  /// The index of the only acceptable endpoint. Empty: any.
  using pin = std::optional<std::size_t>;

  endpoint_selector(event_loop& loop, channel_list channels);

  void add(std::unique_ptr<channel> transport) {
    order_.push_back(size());
    endpoints_.emplace_back().transport = std::move(transport);
  }

  /// Searches from endpoint `number` modulo their count, and then in a random order. A search gives
  /// an endpoint `grace` to connect before it takes a later one: the nearest must not always win.
  void spread(std::uint32_t number, std::chrono::nanoseconds grace);

  std::size_t size() const {
    return endpoints_.size();
  }

  channel& at(std::size_t index) const {
    return *endpoints_[index].transport;
  }

  /// Returns the detector of an endpoint. The first call sets its timeout.
  silence_detector& silence_of(std::size_t index, std::chrono::nanoseconds timeout) {
    auto& one = endpoints_[index];
    return one.silence ? *one.silence : one.silence.emplace(loop_, *one.transport, timeout);
  }

  /// Returns a connected endpoint if there is one, and starts to connect otherwise.
  std::optional<std::size_t> ready(pin only);

  /// Returns whether no acceptable endpoint will ever be ready.
  bool closed(pin only) const;

  /// Calls `done` when `ready` would return an endpoint, or when `closed` holds.
  [[nodiscard]] operation_ptr wait(pin only, wait_list::callback done);

  /// Makes the next calls prefer the other endpoints. Does nothing if `index` was left already.
  void leave(std::size_t index);

  /// Finds out why the endpoints are unreachable, and calls `done` when `problem` is up to date.
  /// Callers share the work, and its result for a second.
  [[nodiscard]] operation_ptr diagnose(pin only, wait_list::callback done);

  /// Returns a status with `connection_problem`: all TLS failures, or else the first problem.
  call_status problem(pin only) const;

private:
  struct endpoint {
    std::unique_ptr<channel> transport;
    std::optional<silence_detector> silence;
    wait_list pinned_waiters;
    operation_ptr diagnosis; // while it runs
    call_status problem;
    time_point problem_expires = time_point::min();
  };

  std::optional<std::size_t> search();
  void schedule_poll();
  void poll();
  bool is_diagnosing() const;
  void on_diagnosed(endpoint& one, const call_status& problem);

  event_loop& loop_;
  std::deque<endpoint> endpoints_; // references survive `add`
  /// The indexes of the endpoints, in the order of a search.
  std::vector<std::size_t> order_;
  std::chrono::nanoseconds grace_{};
  /// Set from the start of a search until it finds an endpoint.
  std::optional<time_point> grace_ends_;
  std::optional<std::size_t> chosen_;
  /// The endpoint that failed last. A search starts after it.
  std::optional<std::size_t> left_;
  /// Until then `left_` is skipped while another endpoint is connecting. Set by the first search.
  std::optional<time_point> skip_left_until_;
  wait_list waiters_, diagnosis_waiters_;
  time_point polling_since_;
  operation_ptr poll_timer_;
};

} // namespace troupe::clients
