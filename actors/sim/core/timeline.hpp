#pragma once

#include "actors/sim/core/trace.hpp"

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::sim {

/// A run to draw as a message sequence chart. Its texts may hold any bytes.
struct timeline {
  /// A report lists so many notes, operations and faults before a violation. An image has them all.
  static constexpr std::size_t reported_events = 12;

  std::string title;
  /// `lanes[n - 1]` names the node `n`. A node without a name is called "n1", "n2" and so on.
  std::vector<std::string> lanes;
  std::deque<trace_event> events;
};

enum class timeline_format : std::uint8_t {
  /// An image of the events that lead to the violation, or else of those around the first fault.
  svg,
  /// A self-contained page that opens at the same events and steps through the whole run.
  html,
};

/// Returns the format for a path that ends in .svg or .html.
std::optional<timeline_format> timeline_format_of(std::string_view path);

/// Returns the contents of the file. The same run gives the same bytes.
std::string draw_timeline(const timeline& run, timeline_format format);

/// Draws the run in the format that the path's extension names.
/// @throws std::runtime_error if the extension is unknown or the file cannot be written.
void write_timeline(const timeline& run, const std::string& path);

} // namespace troupe::sim
