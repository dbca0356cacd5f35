#pragma once

#include "actors/lab/core/definition.hpp"

#include <string>

namespace troupe::lab::detail {

struct search_result {
  /// Has a `coverage`, and never a `failure`: only a replay establishes one.
  report totals = {};
  /// A shortest run to the last state that was checked, for `run_schedule`.
  std::string schedule = {};
  bool is_counterexample = false;
};

/// Searches the states within `options.exhaustive` breadth-first, until a property fails.
/// @throws std::invalid_argument for bad bounds.
search_result search_states(const definition& experiment, const run_options& options);

} // namespace troupe::lab::detail
