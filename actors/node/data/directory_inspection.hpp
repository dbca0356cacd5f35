#pragma once

#include <filesystem>
#include <string>
#include <vector>

namespace troupe {

struct directory_report {
  /// A member was created here, so the flags of a first start are not used.
  bool has_member = false;
  /// Each one stops a start. Where --auto-rejoin can replace the member, a start does that instead.
  std::vector<std::string> problems;
  std::vector<std::string> warnings;
};

/// Makes those checks of a start that need neither the log's entries nor the state. Writes and
/// locks nothing, so a member or etcd may be running there. `wal_dir` may be empty.
directory_report inspect_data_directory(const std::filesystem::path& data_dir,
                                        const std::filesystem::path& wal_dir);

} // namespace troupe
