#pragma once

#include <functional>
#include <optional>
#include <span>
#include <string>
#include <vector>

namespace troupe::cli {

/// A flag or a positional argument of troupe or troupectl.
struct go_argument {
  /// As it was written, without a value that came from the next word.
  std::string word;
  bool is_flag = false;
  /// A positional argument behind "--".
  bool is_escaped = false;
  /// Flags only: the text between the one or two dashes and the first '='.
  std::string name;
  /// Flags only: the text behind the '=', or else the next word if the flag takes it.
  std::optional<std::string> value;
};

/// Splits a command line by the rules that Go's flag and pflag packages share: "-" is positional,
/// "--" ends the flags, and a flag for which `takes_value` holds takes the next word, whatever it
/// looks like. The caller reports unknown flags and missing values.
///
/// This is a custom style for Boost.Program_options, whose own styles reject "--name=" and a value
/// that looks like a flag, and give a boolean flag the next word.
std::vector<go_argument>
split_go_arguments(std::span<const std::string> words,
                   const std::function<bool(const go_argument&)>& takes_value);

} // namespace troupe::cli
