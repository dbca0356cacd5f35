#pragma once

#include "actors/runtime/log/log.hpp"

#include <functional>
#include <string>
#include <utility>
#include <vector>

namespace troupe::log {

/// A record on its way to one output.
struct line {
  level at = level::info;
  /// The formatted record without a newline; for `configure_sink`, only the message.
  std::string text;
  /// Names and values; only for `configure_sink`.
  std::vector<std::pair<std::string, std::string>> fields = {};
  bool is_audit = false;
};

/// Writes a line, and returns whether that succeeded. It may block, but must not throw. Calls come
/// from one thread.
using sink = std::function<bool(const line&)>;

/// Replaces the outputs with `to`, until the next `configure`. Logging never waits for it.
void configure_sink(level least, sink to);

/// Returns text and durations without quotes, and other values as JSON.
std::string to_text(const value& x);

} // namespace troupe::log
