#pragma once

#include "actors/lab/core/simulation.hpp"

#include <cstddef>
#include <cstdint>
#include <limits>

namespace troupe::lab::detail {

/// Another try with the rules of a seed, to find the same failure with fewer faults.
struct search_variant {
  /// 0 is the seed's own run.
  std::uint64_t number = 0;
  std::size_t max_faults = std::numeric_limits<std::size_t>::max();
};

/// Simulates one seed with random faults, of `options.faults` or else the experiment's kinds. The
/// seed draws faults at fixed times, rules that inject faults after notable steps, or both.
/// `run_result::faults` is a script that replays the run.
/// @throws std::invalid_argument if a kind draws an invalid fault, or an aim throws.
run_result search_seed(const definition& experiment, const run_options& options, std::uint64_t seed,
                       sim::trace& trace, search_variant variant = {});

} // namespace troupe::lab::detail
