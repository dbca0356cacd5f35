#pragma once

#include "actors/admission/output_budget.hpp"
#include "messages/http.hpp"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <vector>

namespace troupe::v2_http {

/// An event that matches a wait.
struct wait_event {
  std::uint64_t index = 0;
  /// Its JSON, shared by all waits that it wakes.
  blob line;
};

/// Delivers live events to one wait or stream. Each function returns the next part of the response,
/// if there is one; the wait has ended when that is the last. Pure.
class waiter_core {
public:
  /// A stream sends no further event while the client has not read this many bytes.
  static constexpr std::size_t window_bytes = std::size_t{256} << 10;
  /// Beyond this, or without room in the output budget, the queued events are dropped. If the
  /// client needs one of them, the response ends, so it never skips an event.
  static constexpr std::size_t max_queued_bytes = std::size_t{8} << 20;

  waiter_core(call_id call, bool stream, std::shared_ptr<output_budget> budget);

  /// Takes events in index order. They are queued until `start`.
  std::optional<http_body_part> on(const std::vector<wait_event>& events);

  /// The response has begun, and continues with the events after this index.
  std::optional<http_body_part> start(std::uint64_t after_index);

  /// The client has read what was sent.
  std::optional<http_body_part> on_writable();

private:
  struct queued_event {
    wait_event event;
    output_charge charge;
  };

  void enqueue(const wait_event& event);
  /// Adds the event to `part` if the client needs it. Returns false if it has to wait.
  bool try_send(const wait_event& event, http_body_part& part);
  /// Adds the queued events that can be sent to `part`, and returns it unless it says nothing.
  std::optional<http_body_part> flush(http_body_part part);

  call_id call_;
  bool stream_;
  /// Outlives the charges in `queue_`.
  std::shared_ptr<output_budget> budget_;
  std::deque<queued_event> queue_;
  std::size_t queued_bytes_ = 0;
  std::size_t unread_bytes_ = 0;
  /// Empty until `start`.
  std::optional<std::uint64_t> after_index_;
  /// The index of the newest dropped event.
  std::uint64_t dropped_index_ = 0;
};

} // namespace troupe::v2_http
