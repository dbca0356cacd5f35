#pragma once

#include "actors/runtime/log/log.hpp"
#include "actors/runtime/log/rotation_settings.hpp"
#include "apps/troupe/problem_list.hpp"
#include "apps/troupe/settings.hpp"

#include <optional>

/// Turns the log flags into settings.
namespace troupe::options {

/// Checks the level and, with --enable-log-rotation, the outputs and the JSON settings.
void check_log_flags(const settings& given, problem_list& problems);

/// @pre `check_log_flags` found no problem.
log::settings log_of(const settings& given);

/// Empty without --enable-log-rotation. @pre `check_log_flags` found no problem.
std::optional<log::rotation_settings> log_rotation_of(const settings& given);

} // namespace troupe::options
