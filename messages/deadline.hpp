#pragma once

#include "messages/clock.hpp"

#include <chrono>

namespace troupe {

/// Returns `from + wait`, at most `time_point::max()`.
constexpr time_point deadline_after(time_point from, std::chrono::nanoseconds wait) {
  return wait > time_point::max() - from ? time_point::max() : from + wait;
}

} // namespace troupe
