#pragma once

#include "apps/troupe/flags/flag_table.hpp"

#include <span>
#include <string_view>
#include <vector>

namespace troupe::options {

/// The flags of one command: the server, `relay` or `grpc-proxy start`.
struct flag_set {
  flag_set(std::span<const flag_section> sections, std::vector<std::string_view> variable_prefixes,
           bool appends_lists = false);

  std::span<const flag_section> sections;
  /// A flag's environment variable is one of these, followed by its name in upper case.
  std::vector<std::string_view> variable_prefixes;
  /// A list flag that is repeated adds to the list. Otherwise the last one counts.
  bool appends_lists;
  /// The flags of all sections, in the order of the help.
  std::vector<const server_flag*> all;

  /// Returns null if no flag has this name.
  const server_flag* find(std::string_view name) const;
};

const flag_set& server_flags();

/// Returns null if the server has no flag of this name.
const server_flag* find_flag(std::string_view name);

/// Returns the `nearest` name of a flag, without the flags of earlier releases.
std::string_view nearest_flag(std::string_view name, const flag_set& known = server_flags());

} // namespace troupe::options
