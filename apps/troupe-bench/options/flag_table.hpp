#pragma once

#include "actors/cli/flag_parser.hpp"
#include "apps/troupe-bench/options/settings.hpp"

#include <string_view>
#include <variant>

namespace troupe::bench {

/// Where a flag's value goes; the type says what its text must be.
using flag_field = std::variant<std::uint64_t settings::*, double settings::*,
                                std::string settings::*, bool settings::*>;

/// A flag and the field that takes its value. Each command has its own default for it.
struct bench_flag : cli::flag {
  constexpr bench_flag(std::string_view name, flag_field field, std::uint64_t least,
                       std::string_view value_name, std::string_view help)
      : flag{value_name.empty() ? cli::switch_flag(name, help)
                                : cli::value_flag(name, value_name, help)},
        field{field}, least{least} {}

  flag_field field;
  /// The minimum of an integer.
  std::uint64_t least;
};

/// A flag that a command has, with the value it has when not given.
struct preset {
  std::string_view name;
  std::string_view value;
};

struct command_entry {
  command which;
  std::string_view name;
  std::string_view summary;
  /// Without those that every command has.
  std::span<const preset> flags;
  std::string_view examples;
};

std::span<const command_entry> commands();
std::span<const preset> common_flags();

/// Null if there is none.
const bench_flag* find_flag(std::string_view name);
const command_entry* find_command(std::string_view name);

} // namespace troupe::bench
