#pragma once

#include "actors/sim/chart/sequence.hpp"
#include "actors/sim/chart/window.hpp"

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::sim::chart {

/// SVG elements that fill the width of the chart, from y = 0 to `height`. Strips do not depend on
/// their neighbors, so the image and the page can stack any selection of them.
struct strip {
  int height = 0;
  std::string svg;
};

/// Draws the parts of a chart, with the classes of chart.css. Lengths are in pixels.
class painter {
public:
  /// The margin for the times.
  static constexpr int left = 80;

  explicit painter(const sequence& run);

  int lane_width() const {
    return lane_width_;
  }

  int width() const;

  /// Returns the arrowheads that strips refer to.
  static std::string_view definitions();

  strip draw_row(std::size_t index) const;
  strip draw_fold(row_range rows) const;

  /// Draws the lanes and the faults in effect, to go behind a strip.
  std::string draw_scene(const scene& shown, int height) const;

  strip draw_names(bool faint = false) const;

  /// Draws the state of every node before a row.
  strip draw_states(std::size_t end) const;

  /// Draws a fault that started before the window.
  strip draw_ongoing(const trace_event& fault) const;

  /// Draws wrapped text across the chart.
  strip draw_paragraph(std::string_view text, std::string_view style, int font_size) const;

  /// Explains the symbols that these rows use.
  strip draw_legend(const std::vector<std::size_t>& rows, bool folds) const;

private:
  int x_of(node_number node) const;

  /// Returns the middle of something that is centered on `x` as far as the chart's edges allow.
  int keep_inside(int x, int length) const;

  strip draw_message(const row& message) const;
  strip draw_timer(const trace_event& timer) const;
  strip draw_badge(node_number node, std::string_view style, std::string_view text,
                   std::string_view tooltip = {}) const;
  strip draw_banner(std::string_view style, std::string_view heading, std::string_view text,
                    std::string_view detail) const;
  strip draw_box(node_number node, std::string_view style, const std::vector<std::string>& fields,
                 std::size_t max_lines) const;
  strip draw_violation(std::size_t index) const;

  const sequence& run_;
  int lane_width_;
};

} // namespace troupe::sim::chart
