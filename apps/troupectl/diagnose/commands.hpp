#pragma once

#include "apps/troupectl/command.hpp"

namespace troupe::ctl {

command status_command();
command du_command();
command top_command();
command mesh_command();

/// The commands that show a cluster's health, space and load.
inline std::vector<command> diagnose_commands() {
  return {
    status_command(),
    du_command(),
    top_command(),
    mesh_command(),
  };
}

} // namespace troupe::ctl
