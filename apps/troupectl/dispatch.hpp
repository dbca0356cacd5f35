#pragma once

#include "apps/troupectl/command.hpp"
#include "apps/troupectl/command_line/run.hpp"

namespace troupe::ctl {

/// The command that these arguments name, and the arguments without its name.
struct resolved {
  const command* found = nullptr; // null: the program itself
  std::vector<std::string> rest;
  bool help_wanted = false; // the word "help" stood before or among the words of the name
};

/// As cobra does it: names may be cut short where one command matches, flags may come first.
/// @throws command_failed for a first word that is no command.
/// @throws flag_error instead if a flag before that word is wrong.
resolved resolve(const invocation& how);

/// Its own flags, those of its groups and the global ones.
std::vector<const flag*> flags_of(const command* one, std::string_view program = {});

/// Replaces the times in flags such as --rev by revisions. Defined in authors/.
/// @param starts_watch --rev is the first change to show, and not the state to read.
void resolve_times(context& it, bool starts_watch);

} // namespace troupe::ctl
