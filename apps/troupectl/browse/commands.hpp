#pragma once

#include "apps/troupectl/command.hpp"

namespace troupe::ctl {

command ls_command();
command tree_command();
command history_command();
command log_command();
command diff_command();
command export_command();
command import_command();

/// The commands that list, compare, export and import keys.
inline std::vector<command> browse_commands() {
  return {
    ls_command(),   tree_command(),   history_command(), log_command(),
    diff_command(), export_command(), import_command(),
  };
}

} // namespace troupe::ctl
