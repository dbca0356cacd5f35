#pragma once

#include <functional>
#include <string>
#include <troupe/lab/report.hpp>

namespace troupe::lab::detail {

struct definition;

/// Returns the text for `failure::replay`.
using replay_printer = std::function<std::string(const run_options&)>;

/// Implements `experiment::run`: checks the options, simulates the seeds, shrinks the first failure
/// and writes the files.
report run_campaign(const definition& experiment, const run_options& options,
                    const replay_printer& print_replay);

} // namespace troupe::lab::detail
