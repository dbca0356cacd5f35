#pragma once

#include "actors/node/node_config.hpp"

namespace troupe {

/// Checks the settings that a program embedding a node can get wrong, before anything is created.
/// @throws launch_error naming the setting.
void check_config(const node_config& config);

} // namespace troupe
