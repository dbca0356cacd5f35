#pragma once

#include "messages/blob.hpp"

#include <cstddef>

namespace troupe::service {

/// Estimates the work of logging and applying a command, in bytes: its size, plus `operation_cost`
/// for each operation, plus `scan_cost` for each one that may touch many keys. Pacing measures how
/// fast such work is done, so only the proportions matter.
std::size_t write_cost(const blob& command);

} // namespace troupe::service
