#pragma once

#include "actors/sim/core/timeline.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::sim::chart {

using event_type = trace_event::type;

/// A simulated step takes microseconds. Events that are closer than this count as simultaneous.
inline constexpr std::chrono::milliseconds instant{1};

enum class node_status : std::uint8_t { running, down, paused };

/// What lasts across rows, and is drawn behind them.
struct scene {
  struct lane {
    node_status status = node_status::running;
    unsigned open_operations = 0;
  };

  /// Indexed by node number.
  std::vector<lane> lanes;
  std::vector<const trace_event*> faults = {};
};

/// One line of the chart. A fault and an operation have one row for each end, other events one.
struct row {
  const trace_event* event = nullptr;
  sim_time at{0};
  /// The row is the end of a fault or an operation.
  bool ends = false;
  /// An index into `sequence::scenes`, after this row.
  std::size_t scene = 0;
  /// For a state: the one that it replaces.
  std::string_view previous_state = {};

  bool is(event_type kind) const {
    return event->kind == kind;
  }

  bool is_message() const {
    return is(event_type::delivered) || is(event_type::lost);
  }

  /// True for the start and end of faults, and for their effects on nodes.
  bool is_fault() const;
};

/// The events of a run in the order of time. Refers to the run, which must outlive it.
struct sequence {
  explicit sequence(const timeline& run);

  node_number nodes() const {
    return static_cast<node_number>(names.size() - 1);
  }

  /// Returns the state of each node, by number, before the row `end`. A crash empties a state.
  std::vector<std::string_view> states_before(std::size_t end) const;

  const scene& scene_before(std::size_t end) const {
    return scenes[end == 0 ? 0 : rows[end - 1].scene];
  }

  /// Indexed by node number. The name of 0 is empty.
  std::vector<std::string> names;
  /// The states at the start, which have no rows.
  std::vector<std::string_view> initial_states;
  std::vector<row> rows;
  std::vector<scene> scenes;
};

} // namespace troupe::sim::chart
