#pragma once

#include "actors/sim/core/event_queue.hpp"

#include <cstdint>
#include <string>

namespace troupe::sim {

/// A cluster whose leader goes while nothing else goes wrong: under light load, or, if it was asked
/// to, when all that was written is everywhere.
struct handover_plan {
  unsigned nodes = 3;
  /// Also of the moment at which it goes.
  std::uint64_t seed = 1;
  /// It hands over to another member when it is asked to; else its process ends without a word.
  bool planned = false;
  /// What every message between members takes, and every write of a disk.
  sim_time way = std::chrono::milliseconds{1};
  sim_time sync = std::chrono::microseconds{500};
};

struct handover_report {
  /// What was violated; empty if nothing was.
  std::string failure;
  /// From the leader's end to the first write that the next one acknowledges; of a planned handover
  /// from the request to the moment at which the other member leads.
  sim_time pause{0};
  /// What is promised: two round trips and one sync, and twice the election timeout before them if
  /// it was not planned.
  sim_time bound{0};
};

/// The same report for the same plan.
handover_report measure_handover(const handover_plan& plan);

} // namespace troupe::sim
