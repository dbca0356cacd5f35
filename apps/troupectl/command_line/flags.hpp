#pragma once

#include "actors/cli/flag_values.hpp"

#include <span>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

/// Flags by the rules of etcdctl's library (pflag): anywhere among the arguments, `--flag=value`,
/// `--flag value`, `-w json`, `-wjson`, `-w=json`, `--` ends them; a boolean takes a value only
/// after `=`.
namespace troupe::ctl {

using cli::flag, cli::flag_kind, cli::flag_values;

/// What a command line got wrong, in pflag's words.
class flag_error : public std::runtime_error {
public:
  using std::runtime_error::runtime_error;
};

struct parsed_arguments {
  flag_values flags;
  std::vector<std::string> positional;
};

/// `--help` and `-h` are known to every command and end the reading: the rest stays unread.
/// @param takes_times a revision flag may have a time, which the caller must replace.
/// @throws flag_error
parsed_arguments parse_arguments(std::span<const std::string> arguments,
                                 std::vector<const flag*> known, bool takes_times = false);

/// Whether the flag is --rev, or a filter such as --min-mod-rev.
inline bool is_revision_flag(const flag& which) {
  return which.name == "rev" || which.name.ends_with("-rev");
}

/// Every time has a colon or a space, and no number has.
bool looks_like_time(std::string_view text);

inline constexpr const char* time_hint = "a time such as '10m ago' or 14:05";

extern const flag help_flag;

/// Returns a "name=value" flag or variable for display, with "***" as its value if the name
/// suggests a password or a token. The name may be misspelt.
std::string without_secret(std::string_view assignment);

/// What is wrong with `text` as a value of this kind, in Go's words; empty if nothing is.
std::string problem_of(flag_kind kind, std::string_view text);

} // namespace troupe::ctl
