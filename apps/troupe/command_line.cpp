#include "apps/troupe/command_line.hpp"

#include "actors/cli/go_arguments.hpp"

namespace troupe::options {

namespace {

/// Such a flag is "true" on its own, and takes a value only behind '='.
bool is_switch(const flag& which) {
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

} // namespace

command_line read_command_line(std::span<const std::string> arguments, const flag_set& flags) {
  const auto takes_value = [&](const cli::go_argument& argument) {
    const auto* known = flags.find(argument.name);
    return known != nullptr && !is_switch(*known);
  };
  const auto split = cli::split_go_arguments(arguments, takes_value);
  if (!split.empty() && !split.back().value && takes_value(split.back()))
    throw option_error(2, "flag needs an argument: -" + split.back().name);
  command_line result{action::run, settings{flags}};
  for (std::size_t i = 0; i < split.size(); ++i) {
    const auto& name = split[i].name;
    if (!split[i].is_flag)
      refuse_stray(split[i].word);
    const auto* known = flags.find(name == "h" ? "help" : name);
    if (known == nullptr)
      refuse_unknown(name, flags);
    if (!split[i].value && i + 1 < split.size() && !split[i + 1].is_flag
        && !split[i + 1].is_escaped)
      refuse_stray(split[i + 1].word,
                   "; to set a boolean flag, write --" + name + "=true or --" + name + "=false");
    if (known->name == "help")
      return {action::show_help, {}};
    auto text = split[i].value.value_or("true");
    if (auto problem = problem_with(*known, text); !problem.empty())
      throw option_error(2, "invalid value \"" + text + "\" for flag -" + name + ": " + problem);
    if (flags.appends_lists && known->kind == flag_kind::list && result.given.is_set(known->name))
      text.insert(0, result.given.text(known->name) + ",");
    result.given.set(*known, text);
  }
  if (result.given.boolean("version"))
    result.wanted = action::show_version;
  return result;
}

} // namespace troupe::options
