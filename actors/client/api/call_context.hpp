#pragma once

#include "actors/client/transport/connection.hpp"

#include <algorithm>
#include <chrono>
#include <functional>
#include <troupe/error.hpp>
#include <troupe/kv.hpp>
#include <variant>

namespace troupe::clients {

template <class Result>
using result_or_error = std::variant<Result, kv::error>;

template <class Result>
using completion = std::function<void(result_or_error<Result>&&)>;

/// Limits a user's time span to a range in which adding it to a time point cannot overflow.
inline std::chrono::milliseconds bounded(std::chrono::milliseconds span) {
  return std::clamp<std::chrono::milliseconds>(span, {}, std::chrono::years{100});
}

/// What the operations of one client share.
struct call_context {
  connection& to;
  /// The limit for one request.
  std::chrono::milliseconds timeout;

  time_point after(std::chrono::milliseconds span) const {
    return to.loop().now() + bounded(span);
  }

  call_options options() const {
    return {.deadline = after(timeout)};
  }

  [[nodiscard]] operation_ptr start_timer(std::chrono::milliseconds span,
                                          event_loop::task work) const {
    return to.loop().start_timer(after(span), std::move(work));
  }
};

} // namespace troupe::clients
