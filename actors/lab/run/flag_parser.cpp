#include "actors/lab/run/flag_parser.hpp"

#include "actors/runtime/text/nearest.hpp"

#include <algorithm>
#include <boost/program_options/parsers.hpp>
#include <boost/program_options/positional_options.hpp>
#include <charconv>
#include <optional>
#include <string_view>
#include <vector>

namespace troupe::lab::detail {

namespace po = boost::program_options;

namespace {

std::string flag_suggestion(std::string_view given, const po::options_description& known,
                            const std::string& command) {
  given.remove_prefix(std::min(given.find_first_not_of('-'), given.size()));
  std::vector<std::string_view> names;
  for (const auto& flag : known.options())
    names.emplace_back(flag->long_name());
  const auto close = options::nearest(given.substr(0, given.find('=')), names);
  return close.empty() ? "'" + command + " --help' lists them"
                       : "did you mean --" + std::string{close} + "?";
}

std::optional<std::uint64_t> parse_unsigned(std::string_view text) {
  std::uint64_t result = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), result);
  if (error != std::errc{} || end != text.data() + text.size())
    return std::nullopt;
  return result;
}

} // namespace

flag_values parse_flags(std::span<const std::string> arguments,
                        const po::options_description& known, const std::string& command) {
  using style = po::command_line_style::style_t;
  try {
    flag_values values;
    po::store(po::command_line_parser(std::vector(arguments.begin(), arguments.end()))
                .options(known)
                .positional({})
                .style(style::allow_long | style::long_allow_adjacent | style::long_allow_next)
                .run(),
              values);
    return values;
  } catch (const po::unknown_option& error) {
    const auto given = error.get_option_name();
    throw usage_error{"unknown flag " + given + "; " + flag_suggestion(given, known, command)};
  } catch (const po::too_many_positional_options_error&) {
    throw usage_error{"unexpected argument: '" + command
                      + "' takes only flags, which start with '--'"};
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

std::uint64_t read_number(const flag_values& values, const std::string& flag, std::uint64_t least,
                          std::uint64_t most) {
  const auto& text = values[flag].as<std::string>();
  const auto result = parse_unsigned(text);
  if (!result || *result < least || *result > most)
    throw usage_error{"--" + flag + " must be an integer from " + std::to_string(least) + " to "
                      + std::to_string(most) + ", not '" + text + "'"};
  return *result;
}

sim::seed_range read_seeds(const flag_values& values, const std::string& flag) {
  const auto& text = values[flag].as<std::string>();
  const auto dash = text.find('-');
  const auto first = parse_unsigned(text.substr(0, dash));
  const auto last = dash == std::string::npos ? first : parse_unsigned(text.substr(dash + 1));
  if (!first || !last || *last < *first)
    throw usage_error{"--" + flag + " must be a number, or FIRST-LAST with FIRST <= LAST, not '"
                      + text + "'"};
  return {*first, *last};
}

} // namespace troupe::lab::detail
