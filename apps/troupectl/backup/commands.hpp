#pragma once

#include "apps/troupectl/command.hpp"

namespace troupe::ctl {

command backup_run_command();
command backup_list_command();
command backup_prune_command();
command backup_verify_command();
command backup_restore_command();
command backup_export_command();

/// The `backup` group, in the order of its examples in the help.
inline std::vector<command> backup_commands() {
  return {
    {"backup", "<subcommand>", "Continuous backup and point-in-time restore"},
    backup_run_command(),
    backup_list_command(),
    backup_prune_command(),
    backup_verify_command(),
    backup_restore_command(),
    backup_export_command(),
  };
}

/// Returns the value of --to or --from, and refuses arguments. @throws command_failed
const std::string& backup_location(const context& it, const std::string& flag_name);

/// Returns the value of a flag such as --keep=7d. @throws command_failed
std::chrono::milliseconds period_flag(const context& it, std::string_view name);

} // namespace troupe::ctl
