#pragma once

#include <filesystem>
#include <functional>
#include <string>

namespace troupe {

struct publish_request {
  /// The open file, whose current name is `from`.
  int descriptor = -1;
  std::string from;
  std::filesystem::path to;
  bool replace = false;
  /// Must throw. The arguments are for a text such as "cannot ACTION PATH: ERROR".
  std::function<void(const std::string& action, const std::string& path, int error)> fail;
  /// Optional. Runs once the file is synced.
  std::function<void()> before_rename;
};

/// Syncs a file, renames it and syncs the directory, so that a crash leaves all of it or nothing.
/// Without `replace`, returns false if `to` exists, and on NFS leaves `from` as a second link.
bool publish_file(const publish_request& request);

} // namespace troupe
