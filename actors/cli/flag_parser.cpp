#include "actors/cli/flag_parser.hpp"

#include "actors/cli/value_text.hpp"
#include "actors/runtime/text/nearest.hpp"

#include <algorithm>
#include <boost/program_options/options_description.hpp>
#include <boost/program_options/parsers.hpp>
#include <boost/program_options/positional_options.hpp>
#include <boost/program_options/variables_map.hpp>
#include <sstream>

namespace troupe::cli {

namespace {

namespace po = boost::program_options;

void add_flags(po::options_description& description, std::span<const flag> flags) {
  auto add = description.add_options();
  for (const auto& each : flags) {
    const std::string name{each.name};
    const std::string value_name{each.value_name};
    std::string help{each.help};
    // Boost rejects a description with two tabs.
    std::ranges::replace(help, '\t', ' ');
    if (each.kind == flag_kind::boolean)
      add(name.c_str(), help.c_str());
    else if (each.kind == flag_kind::list)
      add(name.c_str(), po::value<std::vector<std::string>>()->value_name(value_name),
          help.c_str());
    else
      add(name.c_str(),
          po::value<std::string>()->value_name(value_name)->default_value(std::string{each.preset}),
          help.c_str());
  }
}

/// Removes the value from "--flag=value" for an error message, because it may be a password.
std::string without_value(const std::string& argument) {
  return argument.substr(0, argument.find('='));
}

[[noreturn]] void reject_flag(const std::string& given, std::span<const flag> known,
                              const std::string& command) {
  const auto name = given.substr(std::min(given.find_first_not_of('-'), given.size()));
  std::vector<std::string_view> names;
  for (const auto& each : known)
    names.emplace_back(each.name);
  const auto close = options::nearest(name, names);
  const auto hint = close.empty() ? "'" + command + " --help' lists them"
                                  : "did you mean --" + std::string{close} + "?";
  throw unexpected_argument{"unknown flag " + given + "; " + hint, name};
}

flag_values values_of(const std::vector<po::option>& options, std::span<const flag> known) {
  std::vector<const flag*> pointers;
  for (const auto& each : known)
    pointers.push_back(&each);
  flag_values result{std::move(pointers)};
  for (const auto& each : known) {
    std::vector<std::string> items;
    for (const auto& option : options)
      if (option.string_key == each.name)
        items.push_back(option.value.empty() ? "true" : option.value.front());
    if (!items.empty())
      result.set_list(each, std::move(items));
  }
  return result;
}

} // namespace

flag_values parse_flags(std::span<const std::string> arguments, std::span<const flag> known,
                        const std::string& command) {
  po::options_description description;
  add_flags(description, known);
  using style = po::command_line_style::style_t;
  try {
    const po::positional_options_description no_positionals;
    const auto parsed =
      po::command_line_parser(std::vector(arguments.begin(), arguments.end()))
        .options(description)
        .positional(no_positionals)
        .style(style::allow_long | style::long_allow_adjacent | style::long_allow_next)
        .run();
    po::variables_map checked;
    po::store(parsed, checked); // Rejects a repeated flag.
    return values_of(parsed.options, known);
  } catch (const po::unknown_option& error) {
    reject_flag(without_value(error.get_option_name()), known, command);
  } catch (const po::too_many_positional_options_error&) {
    throw unexpected_argument{"unexpected argument: '" + command
                                + "' takes only flags, which start with '--'",
                              std::nullopt};
  } catch (const po::multiple_occurrences& error) {
    throw usage_error{error.get_option_name() + " is given twice"};
  } catch (const po::invalid_command_line_syntax& error) {
    const bool missing = error.kind() == po::invalid_syntax::missing_parameter
                         || error.kind() == po::invalid_syntax::empty_adjacent_parameter;
    throw usage_error{missing ? error.get_option_name() + " needs a value" : error.what()};
  } catch (const po::error& error) {
    throw usage_error{error.what()};
  }
}

std::uint64_t read_integer(const flag_values& values, const std::string& name, std::uint64_t least,
                           std::uint64_t most) {
  const auto& value = values.text(name);
  const auto result = parse_number<std::uint64_t>(value);
  if (!result || *result < least || *result > most)
    throw usage_error{"--" + name + " must be an integer from " + std::to_string(least) + " to "
                      + std::to_string(most) + ", not '" + value + "'"};
  return *result;
}

std::pair<std::uint64_t, std::uint64_t> read_range(const flag_values& values,
                                                   const std::string& name) {
  const auto& value = values.text(name);
  const auto dash = value.find('-');
  const auto first = parse_number<std::uint64_t>(value.substr(0, dash));
  const auto last =
    dash == std::string::npos ? first : parse_number<std::uint64_t>(value.substr(dash + 1));
  if (!first || !last || *last < *first)
    throw usage_error{"--" + name + " must be a number, or FIRST-LAST with FIRST <= LAST, not '"
                      + value + "'"};
  return {*first, *last};
}

std::string describe_flags(const std::string& title, std::span<const flag> flags,
                           unsigned line_width, unsigned help_width) {
  po::options_description description{title, line_width, help_width};
  add_flags(description, flags);
  std::ostringstream result;
  result << description;
  return result.str();
}

bool asks_for_help(std::span<const std::string> arguments) {
  return arguments.empty() || arguments[0] == "--help" || arguments[0] == "-h"
         || arguments[0] == "help";
}

void reject_command(const std::string& program, const std::string& given,
                    const std::vector<std::string_view>& commands) {
  if (given.starts_with('-'))
    throw usage_error{"the command must come before its flags, as in '" + program + " "
                      + std::string{commands.front()} + " " + without_value(given) + " ...'"};
  const auto close = options::nearest(given, commands);
  throw usage_error{"unknown command '" + given + "'; "
                    + (close.empty() ? "'" + program + " --help' lists them"
                                     : "did you mean '" + std::string{close} + "'?")};
}

} // namespace troupe::cli
