#pragma once

#include "actors/runtime/log/log.hpp"
#include "actors/runtime/log/rotation_settings.hpp"
#include "apps/troupe/flags/settings.hpp"
#include "apps/troupe/options/server_options.hpp"

#include <optional>
#include <vector>

/// Turns the log flags into settings.
namespace troupe::options {

/// @throws option_error (1) for an unknown level.
log::settings log_of(const settings& given);

/// Empty without --enable-log-rotation. Also empty, with a warning in `notices`, if the outputs or
/// the JSON settings are not valid for rotation.
std::optional<log::rotation_settings> log_rotation_of(const settings& given,
                                                      std::vector<notice>& notices);

} // namespace troupe::options
