#pragma once

#include "actors/runtime/log/file_output.hpp"
#include "actors/runtime/log/log_sink.hpp"

#include <string>

namespace troupe::log {

/// Returns whether the entry `name` of `settings::outputs` is a terminal.
bool is_terminal(const std::string& name);

/// Opens an entry of `settings::outputs`. The sink bypasses stdio, where a blocked write would hold
/// a lock that other threads and `exit` need.
/// @param may_color colors the lines by level if the output is a terminal that has colors.
/// @param open_file may be empty. @throws std::runtime_error
sink open_sink(const std::string& name, bool may_color, const file_opener& open_file);

} // namespace troupe::log
