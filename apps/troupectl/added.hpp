#pragma once

#include "apps/troupectl/command.hpp"

/// What we have beyond etcdctl: the functions and flags behind added_commands.cpp, by file.
namespace troupe::ctl {

// tree.cpp
int ls(context&);
int tree(context&);
extern const std::vector<flag> ls_flags;
extern const std::vector<flag> tree_flags;

// status.cpp
int cluster_status(context& it);

// du.cpp
int du(context& it);
extern const std::vector<flag> du_flags;

// top.cpp
int show_top(context& it);
extern const std::vector<flag> top_flags;

// history.cpp
int history(context&);

// diff.cpp
int diff(context&);
extern const std::vector<flag> diff_flags;

// ../undo/undo.cpp
int undo(context&);
extern const std::vector<flag> undo_flags;

// export.cpp, import.cpp
int export_keys(context&);
int import_keys(context&);
extern const std::vector<flag> export_flags;
extern const std::vector<flag> import_flags;

// member.cpp
int member_replace(context&);

// ../statefulset/statefulset_commands.cpp
int statefulset_control(context& it);
int statefulset_before_start(context& it);
int statefulset_before_stop(context& it);
extern const std::vector<flag> statefulset_control_flags;
extern const std::vector<flag> statefulset_before_start_flags;
extern const std::vector<flag> statefulset_before_stop_flags;

// migrate.cpp; its flags are in restoring.cpp
int migrate(context&);
extern const std::vector<flag> migrate_flags;

// backup/run_command.cpp
int backup_run(context& it);
extern const std::vector<flag> backup_run_flags;

// backup/prune_command.cpp
int backup_prune(context& it);
extern const std::vector<flag> backup_prune_flags;

// backup/read_commands.cpp
int backup_list(context& it);
int backup_verify(context& it);
int backup_restore(context& it);
extern const std::vector<flag> backup_read_flags;
extern const std::vector<flag> backup_verify_flags;
/// A function, because it extends a table of another translation unit.
std::span<const flag> backup_restore_flags();
/// Returns the value of --to or --from, and refuses arguments. @throws command_failed
const std::string& backup_location(const context& it, const std::string& flag_name);
/// Returns the value of a flag such as --keep=7d. @throws command_failed
std::chrono::milliseconds period_flag(const context& it, std::string_view name);

} // namespace troupe::ctl
