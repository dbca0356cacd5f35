#include "apps/troupe/options/environment.hpp"

#include "apps/troupe/flags/deprecated_flags.hpp"

#include <algorithm>
#include <cctype>
#include <unistd.h>

namespace troupe::options {

namespace {

std::string variable_name(std::string_view prefix, std::string_view flag_name) {
  auto result = std::string{prefix} + std::string{flag_name};
  std::ranges::transform(result, result.begin(), [](unsigned char c) {
    return c == '-' ? '_' : static_cast<char>(std::toupper(c));
  });
  return result;
}

/// The name of the variable that sets this flag; empty if none does.
std::string find_variable(const environment& variables, std::string_view flag_name,
                          const flag_set& flags) {
  std::string result;
  for (auto prefix : flags.variable_prefixes) {
    auto name = variable_name(prefix, flag_name);
    auto found = variables.find(name);
    if (found == variables.end() || found->second.empty())
      continue;
    if (!result.empty())
      throw option_error(1, "environment variables \"" + result + "\" and \"" + name
                              + "\" set the same value (unset one of them)");
    result = name;
  }
  return result;
}

void refuse_shadowed(const environment& variables, const server_flag& which,
                     const settings& given) {
  if (given.is_set(which.name))
    for (auto prefix : given.known().variable_prefixes)
      if (auto name = variable_name(prefix, which.name); variables.contains(name))
        throw option_error(1, "conflicting environment variable \"" + name
                                + "\" is shadowed by corresponding command-line flag (either unset "
                                  "environment variable or disable flag)");
}

std::vector<std::string> unknown_variables(const environment& variables, const flag_set& flags) {
  environment known;
  for (const auto* one : flags.all)
    for (auto prefix : flags.variable_prefixes)
      if (!is_action(*one))
        known.emplace(variable_name(prefix, one->name), "");
  std::vector<std::string> result;
  for (const auto& [name, value] : variables)
    for (auto prefix : flags.variable_prefixes)
      if (name.starts_with(prefix) && !known.contains(name))
        result.push_back(name);
  return result;
}

} // namespace

environment process_environment() {
  environment result;
  for (char** entry = environ; *entry != nullptr; ++entry) {
    std::string_view text = *entry;
    if (auto equals = text.find('='); equals != text.npos)
      result.emplace(text.substr(0, equals), text.substr(equals + 1));
  }
  return result;
}

std::string variable_of(const environment& variables, std::string_view flag_name) {
  auto name = find_variable(variables, flag_name, server_flags());
  return name.empty() ? "" : variables.find(name)->second;
}

std::vector<std::string> add_environment(const environment& variables, settings& given,
                                         problem_list& problems) {
  auto unknown = unknown_variables(variables, given.known());
  const auto add = [&](const server_flag& which) {
    refuse_shadowed(variables, which, given);
    const auto name = find_variable(variables, which.name, given.known());
    if (name.empty())
      return;
    const auto& text = variables.find(name)->second;
    if (is_ignored_leftover(which, text)) {
      unknown.push_back(name);
    } else if (auto problem = problem_with(which, text); !problem.empty()) {
      problems.mark_invalid(which.name);
      throw option_error(1, "invalid value \"" + text + "\" for " + name + ": " + problem);
    } else {
      given.set(which, text);
    }
  };
  for (const auto* one : given.known().all)
    if (!is_action(*one))
      problems.check({}, [&] { add(*one); });
  return unknown;
}

} // namespace troupe::options
