#pragma once

#include <string>
#include <string_view>
#include <troupe/lab/report.hpp>

/// Writes run options as text that a user can paste. Leaves out the jobs, the time limit and the
/// files.
namespace troupe::lab::detail {

/// Returns a command for a POSIX shell.
std::string replay_command(std::string_view program, const run_options& options);

/// Returns a call of `experiment::run` in C++.
std::string replay_call(const run_options& options);

} // namespace troupe::lab::detail
