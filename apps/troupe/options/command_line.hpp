#pragma once

#include "apps/troupe/flags/problem_list.hpp"
#include "apps/troupe/flags/settings.hpp"

#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::options {

enum class action : std::uint8_t { run, show_help, show_version, check };

struct command_line {
  action wanted = action::run;
  settings given;
  /// With --check, the errors are here instead of being thrown.
  problem_list problems = {};
};

/// Reads the arguments after the program's name, as Go's flag package does: one dash or two,
/// `--name value` or `--name=value`, a boolean alone or with `=`, the last of equal flags counts.
/// @throws option_error: 2 for an unknown flag or a bad value, 1 for an argument that is no flag.
command_line read_command_line(std::span<const std::string> arguments,
                               const flag_set& flags = server_flags());

/// Removes `command` from `arguments` if it is the first word that is neither a flag nor a flag's
/// value, and returns whether it was. As in etcd, flags may precede it.
bool take_command(std::string_view command, std::vector<std::string>& arguments,
                  const flag_set& flags);

} // namespace troupe::options
