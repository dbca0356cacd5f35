#pragma once

#include "actors/cli/value_text.hpp"

#include <filesystem>
#include <fstream>
#include <set>
#include <string>
#include <sys/types.h>

namespace troupe::cli {

/// Returns the processes that /proc lists as children of `parent`, except those in `ignored`.
inline std::set<pid_t> child_pids(pid_t parent, const std::set<pid_t>& ignored = {}) {
  std::set<pid_t> result;
  const auto wanted = "PPid:\t" + std::to_string(parent);
  std::error_code error;
  for (const auto& entry : std::filesystem::directory_iterator{"/proc", error}) {
    const auto pid = parse_number<pid_t>(entry.path().filename().string());
    std::ifstream status{entry.path() / "status"};
    for (std::string line; pid && std::getline(status, line);)
      if (line == wanted && !ignored.contains(*pid))
        result.insert(*pid);
  }
  return result;
}

} // namespace troupe::cli
