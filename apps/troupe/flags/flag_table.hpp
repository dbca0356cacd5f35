#pragma once

#include "actors/cli/flag.hpp"

#include <cstdint>
#include <limits>
#include <span>
#include <string_view>
#include <variant>
#include <vector>

namespace troupe {

struct node_config;
struct relay_config;

} // namespace troupe

namespace troupe::options {

using cli::flag_kind;

inline bool is_unsigned(flag_kind kind) {
  return kind == flag_kind::count || kind == flag_kind::bytes;
}

/// What we do with a flag that is set.
enum class treatment : std::uint8_t {
  honoured,
  no_effect, // accepted; named in one warning if its value is not the preset
  refused,   // promises what we do not have: start-up fails unless the value is the preset or empty
  old, // of an earlier etcd: accepted with a warning, and passed on to `successor` if it has one
  ignored,
};

class settings;
struct server_flag;

/// The field that takes a flag's value and has its default. flag_field.hpp creates these.
struct flag_field {
  template <class Config>
  using setter = void (*)(const settings&, const server_flag&, Config&);

  std::variant<std::monostate, setter<node_config>, setter<relay_config>> store;
  std::string_view (*preset)(flag_kind) = nullptr;
  /// The valid values of a count or a size. By default, all that fit into the field.
  std::uint64_t least = 0;
  std::uint64_t most = std::numeric_limits<std::uint64_t>::max();

  constexpr flag_field within(std::uint64_t first, std::uint64_t last) const {
    return {store, preset, first, last};
  }

  constexpr flag_field at_least(std::uint64_t first) const {
    return within(first, most);
  }
};

/// A flag of the server or the relay. Its environment variable is its name in upper case, with `_`
/// for `-`, after a prefix of its `flag_set`. Its key in a configuration file is its name.
struct server_flag : cli::flag {
  constexpr server_flag(std::string_view name, flag_kind kind, std::string_view preset,
                        treatment treated, std::string_view help, std::string_view missing = {},
                        std::string_view successor = {})
      : flag{name, kind, preset, help}, treated{treated}, missing{missing}, successor{successor} {}

  /// A supported flag that sets a field. Its default is the field's, unless `preset` is given.
  constexpr server_flag(std::string_view name, flag_kind kind, flag_field field,
                        std::string_view help, std::string_view preset = {})
      : flag{name, kind, preset, help}, field{field} {}

  treatment treated = treatment::honoured;
  flag_field field;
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
  /// Copies `rows`, and fills in the defaults of their fields.
  flag_section(std::string_view title, std::span<const server_flag> rows,
               bool is_deprecated = false);

  std::string_view title;
  std::vector<server_flag> flags;
  /// Its flags are not suggested for a misspelt name.
  bool is_deprecated;
};

/// Every flag of etcd 3.4 to 3.7 and our own, by group, in the order of the help text.
std::span<const flag_section> flag_sections();

} // namespace troupe::options
