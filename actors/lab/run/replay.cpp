#include "actors/lab/run/replay.hpp"

#include "actors/cli/shell_word.hpp"
#include "actors/lab/exhaustive/bounds.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

namespace troupe::lab::detail {

namespace {

using cli::shell_word;

std::string string_literal(std::string_view text) {
  std::string result = "\"";
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    if (c == '"' || c == '\\')
      result += {'\\', c};
    else if (byte < ' ' || byte > '~')
      result += fmt::format("\\{:03o}", byte);
    else
      result += c;
  }
  return result + '"';
}

template <class Strings>
std::string literal_list(const Strings& strings) {
  std::string result;
  for (const auto& text : strings)
    result += (result.empty() ? "" : ", ") + string_literal(text);
  return "{" + result + "}";
}

} // namespace

std::string replay_command(std::string_view program, const run_options& options) {
  auto result = shell_word(program);
  for (const auto& name : options.switches)
    result += " " + shell_word("--" + name);
  if (options.schedule)
    result += " --schedule " + shell_word(*options.schedule);
  else if (options.exhaustive)
    result += " --exhaustive --bounds " + print_bounds(*options.exhaustive);
  else
    result += options.first_seed == options.last_seed
                ? fmt::format(" --seed {}", options.first_seed)
                : fmt::format(" --seeds {}-{}", options.first_seed, options.last_seed);
  if (options.script && !options.script->empty())
    result += " --script " + shell_word(*options.script);
  else if (options.script || (options.faults && options.faults->empty()))
    result += " --faults none";
  else if (options.faults)
    result += " --faults " + shell_word(fmt::to_string(fmt::join(*options.faults, ",")));
  if (options.safety_only)
    result += " --safety-only";
  if (!options.shrink)
    result += " --no-shrink";
  if (options.step_timeout != run_options{}.step_timeout)
    result += fmt::format(" --step-timeout {}ms", options.step_timeout.count());
  return result;
}

std::string replay_call(const run_options& options) {
  auto fields =
    fmt::format(".first_seed = {}, .last_seed = {}", options.first_seed, options.last_seed);
  const auto seeds_length = fields.size();
  if (!options.switches.empty())
    fields += ", .switches = " + literal_list(options.switches);
  if (options.faults)
    fields += ", .faults = std::vector<std::string>" + literal_list(*options.faults);
  if (options.script)
    fields += ", .script = " + string_literal(*options.script);
  if (!options.shrink)
    fields += ", .shrink = false";
  if (options.step_timeout != run_options{}.step_timeout)
    fields += fmt::format(", .step_timeout = std::chrono::milliseconds{{{}}}",
                          options.step_timeout.count());
  if (options.exhaustive) {
    std::vector<std::string> bounds;
    bounds.reserve(bound_fields.size());
    for (const auto& [name, field] : bound_fields)
      bounds.push_back(fmt::format(".{} = {}", name, (*options.exhaustive).*field));
    fields +=
      fmt::format(", .exhaustive = troupe::lab::search_bounds{{{}}}", fmt::join(bounds, ", "));
  }
  if (options.schedule)
    fields += ", .schedule = " + string_literal(*options.schedule);
  if (options.safety_only)
    fields += ", .safety_only = true";
  if (options.exhaustive || options.schedule)
    fields.erase(0, seeds_length + 2);
  return "run({" + fields + "})";
}

} // namespace troupe::lab::detail
