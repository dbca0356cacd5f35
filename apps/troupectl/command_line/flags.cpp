#include "apps/troupectl/command_line/flags.hpp"

#include "actors/cli/go_arguments.hpp"
#include "actors/cli/value_text.hpp"
#include "actors/runtime/text/go_duration.hpp"
#include "actors/runtime/text/lower_case.hpp"
#include "apps/troupectl/text/go_text.hpp"

#include <algorithm>

namespace troupe::ctl {

const flag help_flag{"help", flag_kind::boolean, "false", "Print this help", 'h'};

namespace {

std::string duration_problem(std::string_view text) {
  if (parse_duration(text))
    return {};
  auto last_digit = text.find_last_not_of("0123456789.");
  if (!text.empty() && last_digit == text.npos)
    return "time: missing unit in duration " + go::quote(text);
  return "time: invalid duration " + go::quote(text);
}

/// How pflag names a flag when its value is wrong.
std::string full_name(const flag& which) {
  auto name = "--" + std::string{which.name};
  return which.letter == 0 ? name : std::string{'-', which.letter} + ", " + name;
}

} // namespace

std::string without_secret(std::string_view assignment) {
  const auto equals = assignment.find('=');
  const auto name = lower_case(assignment.substr(0, equals));
  if (equals != assignment.npos && equals + 1 < assignment.size())
    for (const auto* hint : {"pas", "pw", "secret", "token", "user"})
      if (name.find(hint) != name.npos)
        return std::string{assignment.substr(0, equals + 1)} + "***";
  return std::string{assignment};
}

std::string problem_of(flag_kind kind, std::string_view text) {
  switch (kind) {
  case flag_kind::boolean:
    if (cli::parse_boolean(text))
      return {};
    return "strconv.ParseBool: parsing " + go::quote(text) + ": invalid syntax";
  case flag_kind::integer:
    return go::parse_int(text, 0).problem;
  case flag_kind::count:
    return go::parse_uint(text, 0).problem;
  case flag_kind::duration:
    return duration_problem(text);
  default:
    return {};
  }
}

namespace {

using flag_assignments = std::vector<std::pair<const flag*, std::string>>;

bool needs_value(const flag* which) {
  return which != nullptr && which->kind != flag_kind::boolean;
}

/// In a group such as -lw, only the last letter can take the next word.
bool takes_next_word(const cli::go_argument& argument, const flag_values& known) {
  if (argument.word.starts_with("--"))
    return needs_value(known.find(argument.name));
  const auto first =
    std::ranges::find_if(argument.name, [&](char each) { return needs_value(known.find(each)); });
  return first == argument.name.end() - 1;
}

void read_long(const cli::go_argument& argument, const flag_values& known, flag_assignments& to) {
  if (argument.name.empty() || argument.name.starts_with('-'))
    throw flag_error("bad flag syntax: " + without_secret(argument.word));
  const auto* which = known.find(argument.name);
  if (which == nullptr)
    throw flag_error("unknown flag: --" + argument.name);
  if (needs_value(which) && !argument.value)
    throw flag_error("flag needs an argument: " + argument.word);
  to.emplace_back(which, argument.value.value_or("true"));
}

void read_short(const cli::go_argument& argument, const flag_values& known, flag_assignments& to) {
  for (auto letters = argument.word.substr(1); !letters.empty(); letters.erase(0, 1)) {
    const auto* which = known.find(letters[0]);
    const auto where = "'" + std::string{letters[0]} + "' in -" + without_secret(letters);
    if (which == nullptr)
      throw flag_error("unknown shorthand flag: " + where);
    const auto rest = letters.substr(1);
    const bool has_equals = rest.starts_with('=') && rest.size() > 1;
    if (!has_equals && !needs_value(which)) {
      to.emplace_back(which, "true");
      continue;
    }
    if (rest.empty() && !argument.value)
      throw flag_error("flag needs an argument: " + where);
    to.emplace_back(which, rest.empty() ? *argument.value : rest.substr(has_equals ? 1 : 0));
    return;
  }
}

} // namespace

parsed_arguments parse_arguments(std::span<const std::string> arguments,
                                 std::vector<const flag*> known, bool takes_times) {
  known.push_back(&help_flag);
  parsed_arguments result{flag_values(std::move(known)), {}};
  flag_assignments assignments;
  const auto takes_value = [&](const auto& each) { return takes_next_word(each, result.flags); };
  for (const auto& argument : cli::split_go_arguments(arguments, takes_value)) {
    if (!argument.is_flag)
      result.positional.push_back(argument.word);
    else if (argument.word.starts_with("--"))
      read_long(argument, result.flags, assignments);
    else
      read_short(argument, result.flags, assignments);
  }
  for (const auto& [which, value] : assignments) {
    const bool may_be_time = takes_times && is_revision_flag(*which);
    if (auto problem = problem_of(which->kind, value);
        !problem.empty() && !(may_be_time && looks_like_time(value)))
      throw flag_error(
        "invalid argument " + go::quote(value) + " for " + go::quote(full_name(*which)) + " flag: "
        + problem + (may_be_time ? std::string{"; expecting a revision, or "} + time_hint : ""));
    if (which->kind == flag_kind::list)
      result.flags.append(*which, value);
    else
      result.flags.set(*which, value);
  }
  return result;
}

bool looks_like_time(std::string_view text) {
  const auto lower = lower_case(text);
  const bool has_number = text.find_first_of("0123456789") == 0;
  return text.find_first_of(": ") != text.npos || lower == "today" || lower == "yesterday"
         || (has_number && (lower.ends_with("am") || lower.ends_with("pm") || text.find('-') == 4));
}

} // namespace troupe::ctl
