#pragma once

#include "actors/node/node_config.hpp"

#include <string>
#include <vector>

namespace troupe {

struct directory_report {
  /// A member was created here, so the flags of a first start are not used.
  bool has_member = false;
  /// Why etcd's data stops the first start; empty if it does not.
  std::string migration;
  /// Each one stops a start. Where --auto-rejoin can replace the member, a start does that instead.
  std::vector<std::string> problems;
  std::vector<std::string> warnings;
};

/// Makes those checks of a start that need neither the log's entries nor the state. Writes and
/// locks nothing, so a member or etcd may be running there.
directory_report inspect_data_directory(const node_config& config);

} // namespace troupe
