#include "apps/troupe/options/command_line.hpp"

#include "actors/cli/go_arguments.hpp"

namespace troupe::options {

namespace {

/// Such a flag is "true" on its own, and takes a value only behind '='.
bool is_switch(const server_flag& which) {
  return which.kind == flag_kind::boolean || which.kind == flag_kind::ignored;
}

[[noreturn]] void refuse_stray(const std::string& argument, const std::string& hint = "") {
  throw option_error(1, "'" + argument + "' is not a valid flag" + hint);
}

[[noreturn]] void refuse_unknown(const std::string& name, const flag_set& flags) {
  auto text = "flag provided but not defined: -" + name;
  if (auto close = nearest_flag(name, flags); !close.empty())
    text += "; did you mean --" + std::string{close} + "?";
  throw option_error(2, text);
}

/// `stray` is the next word if that is no flag and `argument` has no value.
void add_argument(const cli::go_argument& argument, const cli::go_argument* stray,
                  command_line& line) {
  const auto& flags = line.given.known();
  const auto& name = argument.name;
  if (!argument.is_flag)
    refuse_stray(argument.word);
  const auto* known = flags.find(name == "h" ? "help" : name);
  if (known == nullptr) {
    line.problems.mark_invalid(nearest_flag(name, flags));
    refuse_unknown(name, flags);
  }
  if (!argument.value && !is_switch(*known))
    throw option_error(2, "flag needs an argument: -" + name);
  if (stray != nullptr)
    refuse_stray(stray->word,
                 "; to set a boolean flag, write --" + name + "=true or --" + name + "=false");
  auto text = known->name == "help" ? "true" : argument.value.value_or("true");
  if (auto problem = problem_with(*known, text); !problem.empty()) {
    line.problems.mark_invalid(name);
    throw option_error(2, "invalid value \"" + text + "\" for flag -" + name + ": " + problem);
  }
  const bool appends =
    flags.appends_lists ? known->kind == flag_kind::list : name == "feature-gates";
  if (appends)
    line.given.append(*known, text);
  else
    line.given.set(*known, text);
}

std::vector<cli::go_argument> split_arguments(std::span<const std::string> arguments,
                                              const flag_set& flags) {
  return cli::split_go_arguments(arguments, [&](const cli::go_argument& argument) {
    const auto* known = flags.find(argument.name);
    return known != nullptr && !is_switch(*known);
  });
}

} // namespace

bool take_command(std::string_view command, std::vector<std::string>& arguments,
                  const flag_set& flags) {
  auto word = arguments.begin();
  for (const auto& one : split_arguments(arguments, flags)) {
    if (!one.is_flag)
      break;
    word += one.value && one.word.find('=') == std::string::npos ? 2 : 1;
  }
  if (word == arguments.end() || *word != command)
    return false;
  arguments.erase(word);
  return true;
}

command_line read_command_line(std::span<const std::string> arguments, const flag_set& flags) {
  const auto split = split_arguments(arguments, flags);
  command_line result{action::run, settings{flags}};
  for (const auto& one : split)
    if (one.name == "check" && flags.find(one.name) != nullptr)
      result.wanted =
        parse_boolean(one.value.value_or("true")).value_or(true) ? action::check : action::run;
  if (result.wanted == action::check)
    result.problems = problem_list::for_check();
  for (std::size_t i = 0; i < split.size(); ++i) {
    const auto& argument = split[i];
    const bool has_stray = argument.is_flag && !argument.value && i + 1 < split.size()
                           && !split[i + 1].is_flag && !split[i + 1].is_escaped;
    const auto* stray = has_stray ? &split[++i] : nullptr;
    result.problems.check({}, [&] { add_argument(argument, stray, result); });
    if (result.given.is_set("help"))
      return {action::show_help, {}};
  }
  if (result.given.boolean("version"))
    result.wanted = action::show_version;
  return result;
}

} // namespace troupe::options
