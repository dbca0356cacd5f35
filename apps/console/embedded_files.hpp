#pragma once

#include "messages/console_file.hpp"

#include <span>

namespace troupe::console {

/// Returns the bundled files of the console; none in a build with TROUPE_CONSOLE=OFF. embed.cmake
/// generates the definition.
std::span<const console_file> embedded_files();

} // namespace troupe::console
