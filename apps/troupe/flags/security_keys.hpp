#pragma once

#include "apps/troupe/flags/flag_set.hpp"

#include <string>
#include <string_view>

/// Recognizes security settings among the keys of a configuration file that etcd ignores.
namespace troupe::options {

/// Returns whether ignoring this flag could leave the member less protected than intended.
bool is_protective(const server_flag& which);

/// Returns whether an unknown key has a word such as "tls" or "cert".
bool sounds_protective(std::string_view key);

/// Returns a key that is written like a flag or a variable in the spelling of the file.
std::string normalized_key(std::string key);

/// Returns the protective flag that a normalized key clearly means in `section`, or null.
const server_flag* protective_flag_of(std::string_view section, std::string_view key);

} // namespace troupe::options
