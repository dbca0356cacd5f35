#pragma once

#include "apps/troupectl/command_line/exit.hpp"

#include <cstdlib>
#include <filesystem>

namespace troupe::ctl {

/// Returns $TMPDIR, or else /var/tmp: temporary files are as large as the store, and /tmp is often
/// in memory. @throws command_failed if it is not a directory.
inline std::filesystem::path scratch_directory() {
  const char* set = std::getenv("TMPDIR");
  const std::string path = set != nullptr && *set != '\0' ? set : "/var/tmp";
  if (std::error_code error; !std::filesystem::is_directory(path, error))
    throw command_failed(exit_error, path + " is not a directory; set TMPDIR for temporary files");
  return std::filesystem::absolute(path);
}

} // namespace troupe::ctl
