#pragma once

#include <cstddef>
#include <functional>
#include <troupe/lab/faults.hpp>
#include <vector>

namespace troupe::lab::detail {

struct definition;

/// Runs a script, and returns whether it still shows the failure.
using script_predicate = std::function<bool(const std::vector<fault>&)>;

/// Drops faults until each one left is needed, and simplifies those: fewer nodes, shorter, and with
/// rounder numbers. Deterministic if `fails` is. Calls `fails` at most `max_attempts` times, only
/// with valid scripts ordered by time. Returns `faults` or a script that `fails` has accepted.
std::vector<fault> shrink_faults(const definition& experiment, std::vector<fault> faults,
                                 const script_predicate& fails, std::size_t max_attempts = 400);

} // namespace troupe::lab::detail
