#pragma once

#include "apps/troupe/flags/problem_list.hpp"
#include "apps/troupe/flags/settings.hpp"

#include <map>
#include <string>
#include <vector>

namespace troupe::options {

/// Variables of the process by name.
using environment = std::map<std::string, std::string, std::less<>>;

/// The variables of this process.
environment process_environment();

/// The value of `ETCD_<flag>` or `TROUPE_<flag>`; empty if neither is set.
/// @throws option_error if both are set.
std::string variable_of(const environment& variables, std::string_view flag_name);

/// Adds what the variables set to what the command line did.
/// @returns the names of variables that have a prefix of the command's flags but are no settings.
/// A setting that is set twice, or a bad value, goes to `problems`.
std::vector<std::string> add_environment(const environment& variables, settings& given,
                                         problem_list& problems);

} // namespace troupe::options
