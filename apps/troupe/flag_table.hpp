#pragma once

#include "actors/cli/flag.hpp"

#include <cstdint>
#include <span>
#include <string_view>

namespace troupe::options {

using cli::flag_kind;

/// What we do with a flag that is set.
enum class treatment : std::uint8_t {
  honoured,
  no_effect, // accepted; named in one warning if its value is not the preset
  refused,   // promises what we do not have: start-up fails unless the value is the preset or empty
  old, // of an earlier etcd: accepted with a warning, and passed on to `successor` if it has one
  ignored,
};

/// The headings of the help text, in its order.
enum class flag_group : std::uint8_t {
  member,
  clustering,
  security,
  auth,
  monitoring,
  logging,
  tracing,
  features,
  unsafe,
  troupe,
  old,
};

/// A flag of the server or the relay. Its environment variable is its name in upper case, with `_`
/// for `-`, after a prefix of its `flag_set`. Its key in a configuration file is its name.
struct server_flag : cli::flag {
  constexpr server_flag(std::string_view name, flag_kind kind, std::string_view preset,
                        treatment treated, std::string_view help, std::string_view missing = {},
                        std::string_view successor = {})
      : flag{name, kind, preset, help}, treated{treated}, missing{missing}, successor{successor} {}

  treatment treated;
  /// For a refused flag: what Troupe lacks.
  std::string_view missing;
  /// For an old flag: the present name of the setting, if it has one.
  std::string_view successor;
};

/// These flags select what the program does. They have no variable and no key in a file.
inline bool is_action(const server_flag& which) {
  return which.name == "help" || which.name == "version" || which.name == "check";
}

struct flag_section {
  flag_group group;
  std::string_view title;
  std::span<const server_flag> flags;
};

/// Every flag of etcd 3.4 to 3.7 and our own, by group, in the order of the help text.
std::span<const flag_section> flag_sections();

/// Null if no flag has this name.
const server_flag* find_flag(std::string_view name);

} // namespace troupe::options
