#pragma once

#include "apps/troupe/flags/problem_list.hpp"
#include "apps/troupe/flags/settings.hpp"
#include "apps/troupe/options/server_options.hpp"

#include <string>
#include <vector>

namespace troupe::options {

/// Reads etcd's configuration file: YAML 1.1 or JSON with the names of flags as keys, and etcd's
/// sections for TLS, sockets and v3 discovery. A key with an empty value has its default.
/// Bad values go to `problems`. So does an unknown key that seems to be a security setting, unless
/// its meaning is clear. Other unknown keys are warnings, which go to `notices`.
/// @throws option_error (1) if the file cannot be read or parsed.
settings read_config_file(const std::string& path, problem_list& problems,
                          std::vector<notice>& notices);

} // namespace troupe::options
