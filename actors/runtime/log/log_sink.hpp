#pragma once

#include "actors/runtime/log/log.hpp"

#include <string>
#include <string_view>
#include <vector>

namespace troupe::log {

/// Receives log lines in place of the outputs. Called concurrently, on the threads that log.
using sink = void (*)(level at, std::string_view message, const std::vector<field>& with);

/// Replaces the outputs with `to`, until the next `configure`.
void configure_sink(level least, sink to);

/// Returns text and durations without quotes, and other values as JSON.
std::string to_text(const value& x);

} // namespace troupe::log
