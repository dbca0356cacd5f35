#pragma once

#include "actors/lab/exhaustive/stepped_node.hpp"

#include <string>
#include <string_view>
#include <vector>

namespace troupe::lab::detail {

/// One entry of a schedule: `NODE KIND [from=NODE] [index=N] [random=N,...]`.
struct scheduled_step {
  node_id node = 0;
  step_kind kind = step_kind::start;
  /// The sender of the message, or 0.
  node_id from = 0;
  /// The position among the node's timers, or among the messages on the link.
  std::size_t index = 0;
  std::vector<int> random = {};
};

std::string print_step(const definition& experiment, scheduled_step step);

/// Runs the steps on one set of real actors, and checks the properties after each. Judges
/// `eventually` if nothing is left to do at the end. Uses nothing that a search has computed. A
/// failure lacks `states` and `replay`.
/// @throws std::invalid_argument for a step that is malformed or not possible.
report run_schedule(const definition& experiment, const run_options& options,
                    std::string_view schedule, sim::trace& trace);

} // namespace troupe::lab::detail
