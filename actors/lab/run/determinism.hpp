#pragma once

#include "actors/lab/core/simulation.hpp"

#include <string_view>

namespace troupe::lab::detail {

inline constexpr std::string_view nondeterminism = "the run is not deterministic";

/// Whether two runs of one plan had the same hash and the same verdicts.
bool same_result(const run_result& first, const run_result& second);

/// Returns the violation for a plan whose runs have differed. Traces it a few more times to find
/// the first line that differs; `at` is the time of that line, or 0.
violation explain_nondeterminism(const definition& experiment, const run_plan& plan);

} // namespace troupe::lab::detail
