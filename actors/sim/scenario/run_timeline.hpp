#pragma once

#include "actors/sim/checks/history.hpp"
#include "actors/sim/core/timeline.hpp"

#include <string>

namespace troupe::sim {

class cluster;

/// Returns the timeline of a run that has ended, with its violation if there is one. A violation in
/// the clients' history is placed at the calls that its explanation cites.
timeline timeline_of(cluster& ended, const history& calls, std::string title);

} // namespace troupe::sim
