#pragma once

#include "actors/runtime/log/log.hpp"

#include <functional>
#include <string>
#include <string_view>

namespace troupe::log {

/// Writes one line, which ends in a newline. Calls do not overlap. It must not log.
using line_writer = std::function<void(std::string_view line)>;

/// Opens a file among the outputs. @throws std::runtime_error
using file_opener = std::function<line_writer(const std::string& path)>;

/// As `configure(wanted)`, but `open_file` opens the files unless it is empty.
void configure(const settings& wanted, const file_opener& open_file);

} // namespace troupe::log
