#pragma once

#include "actors/sim/checks/history.hpp"

#include <istream>

namespace troupe::sim {

/// Reads the lines of `write_line`. @throws history_error
history read_history(std::istream& lines);

} // namespace troupe::sim
