#pragma once

#include "actors/sim/chart/sequence.hpp"
#include "actors/sim/chart/window.hpp"

#include <string>
#include <string_view>

namespace troupe::sim::chart {

/// Returns an SVG document of the window, without scripts.
std::string make_image(std::string_view title, const sequence& run, const window& shown);

/// Returns an HTML document with the strips of all rows and folds, which page.js stacks.
std::string make_page(std::string_view title, const sequence& run, const window& shown);

} // namespace troupe::sim::chart
