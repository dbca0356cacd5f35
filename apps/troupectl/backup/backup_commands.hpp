#pragma once

#include "apps/troupectl/command.hpp"

/// The commands below `troupectl backup`.
namespace troupe::ctl {

// run_command.cpp
int backup_run(context& it);
extern const std::vector<flag> backup_run_flags;

// read_commands.cpp
int backup_list(context& it);
int backup_verify(context& it);
int backup_restore(context& it);
extern const std::vector<flag> backup_read_flags;
/// A function, because it extends a table of another translation unit.
std::span<const flag> backup_restore_flags();

/// Returns the value of --to or --from, and refuses arguments. @throws command_failed
const std::string& backup_location(const context& it, const std::string& flag_name);

} // namespace troupe::ctl
