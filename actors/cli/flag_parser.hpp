#pragma once

#include "actors/cli/flag_values.hpp"
#include "actors/cli/usage_error.hpp"

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

/// The command lines of troupe-bench, troupe-lab and the lab's experiments, on
/// Boost.Program_options: --NAME, --NAME VALUE and --NAME=VALUE. Errors are `usage_error`s.
namespace troupe::cli {

/// A flag without a value. Read it with `flag_values::given`.
constexpr flag switch_flag(std::string_view name, std::string_view help) {
  return {name, flag_kind::boolean, "", help};
}

/// The help shows `preset` unless it is empty.
constexpr flag value_flag(std::string_view name, std::string_view value_name, std::string_view help,
                          std::string_view preset = {}) {
  return {.name = name,
          .kind = flag_kind::text,
          .preset = preset,
          .help = help,
          .value_name = value_name};
}

/// Each occurrence adds one item to `flag_values::list`.
constexpr flag repeatable_flag(std::string_view name, std::string_view value_name,
                               std::string_view help) {
  return {
    .name = name, .kind = flag_kind::list, .preset = "", .help = help, .value_name = value_name};
}

/// An unknown flag or a positional argument.
struct unexpected_argument : usage_error {
  unexpected_argument(const std::string& text, std::optional<std::string> name)
      : usage_error{text}, flag_name{std::move(name)} {}

  /// Without dashes and value. Absent for a positional argument.
  std::optional<std::string> flag_name;
};

/// `known` must outlive the result. Errors refer to the --help of `command`.
flag_values parse_flags(std::span<const std::string> arguments, std::span<const flag> known,
                        const std::string& command);

/// Reads a flag's value as a decimal integer from `least` to `most`.
std::uint64_t read_integer(const flag_values& values, const std::string& name, std::uint64_t least,
                           std::uint64_t most);

/// Reads a flag's value as FIRST-LAST, or as one integer that is both.
std::pair<std::uint64_t, std::uint64_t> read_range(const flag_values& values,
                                                   const std::string& name);

/// Lays out `flags` under `title`, with their help wrapped in a column of at least `help_width`.
std::string describe_flags(const std::string& title, std::span<const flag> flags,
                           unsigned line_width, unsigned help_width);

/// For a program with commands: true if there is no argument, or the first is help, --help or -h.
bool asks_for_help(std::span<const std::string> arguments);

/// Rejects a first argument that is none of `commands`, and suggests the nearest one.
[[noreturn]] void reject_command(const std::string& program, const std::string& given,
                                 const std::vector<std::string_view>& commands);

} // namespace troupe::cli
