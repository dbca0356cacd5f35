#pragma once

#include "actors/cli/usage_error.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

/// The command lines of troupe-bench, troupe-lab and the lab's experiments, on
/// Boost.Program_options: --NAME, --NAME VALUE and --NAME=VALUE. Errors are `usage_error`s.
namespace troupe::cli {

struct flag {
  std::string name;
  /// The value's placeholder in the help. Empty for a switch, which takes no value.
  std::string value_name;
  std::string help;
  /// The value if the flag is not given. The help shows it unless it is empty.
  std::string default_value = {};
  bool repeatable = false;
};

/// An unknown flag or a positional argument.
struct unexpected_argument : usage_error {
  unexpected_argument(const std::string& text, std::optional<std::string> name)
      : usage_error{text}, flag_name{std::move(name)} {}

  /// Without dashes and value. Absent for a positional argument.
  std::optional<std::string> flag_name;
};

/// A parsed command line.
class flag_values {
public:
  /// Errors refer to the --help of `command`.
  flag_values(std::span<const std::string> arguments, std::span<const flag> known,
              const std::string& command);

  bool given(const std::string& name) const {
    return given_.contains(name);
  }

  /// The given value of a known flag, or else its default.
  const std::string& text(const std::string& name) const;

  /// All given values of a repeatable flag.
  std::vector<std::string> texts(const std::string& name) const;

  /// Reads the value as an integer from `least` to `most`.
  std::uint64_t number(const std::string& name, std::uint64_t least, std::uint64_t most) const;

  /// Reads the value as FIRST-LAST, or as one integer that is both.
  std::pair<std::uint64_t, std::uint64_t> range(const std::string& name) const;

private:
  std::map<std::string, std::vector<std::string>> given_;
  std::map<std::string, std::string> defaults_;
};

/// Lays out `flags` under `title`, with their help wrapped in a column of at least `help_width`.
std::string describe_flags(const std::string& title, std::span<const flag> flags,
                           unsigned line_width, unsigned help_width);

/// For a program with commands: true if there is no argument, or the first is help, --help or -h.
bool asks_for_help(std::span<const std::string> arguments);

/// Rejects a first argument that is none of `commands`, and suggests the nearest one.
[[noreturn]] void reject_command(const std::string& program, const std::string& given,
                                 const std::vector<std::string_view>& commands);

} // namespace troupe::cli
