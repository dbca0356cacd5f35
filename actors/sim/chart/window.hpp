#pragma once

#include "actors/sim/chart/sequence.hpp"

#include <cstddef>
#include <vector>

namespace troupe::sim::chart {

/// The rows from `begin` up to, but without, `end`.
struct row_range {
  std::size_t begin = 0;
  std::size_t end = 0;
};

/// The part of a run that a reader sees first.
struct window {
  /// About two screens. A fold counts as one line, and a background row as none.
  static constexpr std::size_t max_lines = 70;

  row_range rows;
  /// The violation, or else the first fault, or else the first note or state change after the
  /// start. 0 if there is none.
  std::size_t focus = 0;
  /// The stretches of the whole run that are drawn as one line each, in order. None crosses an end
  /// of `rows`.
  std::vector<row_range> folds = {};
};

/// Folds repetitions, and then the rows that matter least until the window fits. A window on a
/// violation keeps the last faults and notes before it, however long ago they were.
window choose_window(const sequence& run);

} // namespace troupe::sim::chart
