#pragma once

#include <troupe/lab/faults.hpp>
#include <vector>

namespace troupe::lab::detail {

/// The kinds in `experiment_options::faults`, and `crash_stop`.
std::vector<fault_kind> builtin_fault_kinds();

} // namespace troupe::lab::detail
