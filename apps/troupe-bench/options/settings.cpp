#include "apps/troupe-bench/options/settings.hpp"

#include "actors/cli/flag_parser.hpp"
#include "actors/cli/value_text.hpp"
#include "apps/troupe-bench/options/flag_table.hpp"
#include "apps/troupe-bench/options/key_space.hpp"

#include <algorithm>
#include <cmath>
#include <sstream>

namespace troupe::bench {

namespace {

std::vector<preset> presets_of(const command_entry& entry) {
  std::vector<preset> result{entry.flags.begin(), entry.flags.end()};
  result.insert(result.end(), common_flags().begin(), common_flags().end());
  return result;
}

std::vector<cli::flag> flags_with(std::span<const preset> presets) {
  std::vector<cli::flag> result;
  for (const auto& [name, value] : presets)
    result.emplace_back(*find_flag(name)).preset = value;
  result.push_back(cli::switch_flag("help", "Print this help and exit."));
  return result;
}

std::string describe(const std::string& title, std::span<const preset> presets) {
  return cli::describe_flags(title + " (defaults in parentheses)", flags_with(presets), 110, 60);
}

std::string general_help() {
  std::ostringstream result;
  result << "troupe-bench measures a running server that speaks etcd's v3 API.\n\nExamples:\n";
  for (const auto& each : commands())
    result << each.examples;
  result << '\n'
         << describe("Common flags", common_flags())
         << "\nUsage: troupe-bench COMMAND [flags]\n\nCommands:\n";
  for (const auto& each : commands()) {
    std::string name{each.name};
    name.resize(18, ' ');
    result << "  " << name << each.summary << '\n';
  }
  result << "\n'troupe-bench COMMAND --help' lists the flags of a command.\n\n"
            "Exit status: 0 if every call succeeded and every event arrived exactly once,\n"
            "1 if not or on a usage error, 2 if the run was aborted.\n";
  return result.str();
}

std::string help_of(const command_entry& entry) {
  std::ostringstream result;
  result << entry.summary << "\n\nUsage: troupe-bench " << entry.name << " [flags]\n\nExamples:\n"
         << entry.examples << '\n'
         << describe("Flags", presets_of(entry));
  return result.str();
}

[[noreturn]] void refuse(const std::string& text) {
  throw usage_error(text);
}

const command_entry& command_of(const std::string& name) {
  const auto* found = find_command(name);
  if (found != nullptr)
    return *found;
  std::vector<std::string_view> names;
  for (const auto& each : commands())
    names.push_back(each.name);
  cli::reject_command("troupe-bench", name, names);
}

cli::flag_values parse(std::span<const std::string> arguments, std::span<const cli::flag> known,
                       const std::string& name) {
  try {
    return cli::parse_flags(arguments, known, "troupe-bench " + name);
  } catch (const cli::unexpected_argument& error) {
    if (!error.flag_name)
      refuse("unexpected argument: " + name + " takes only flags, which start with '--'");
    std::string owners;
    for (const auto& each : commands())
      for (const auto& one : each.flags)
        if (one.name == *error.flag_name)
          owners += (owners.empty() ? "" : ", ") + std::string{each.name};
    if (!owners.empty())
      refuse("--" + *error.flag_name + " is a flag of " + owners + ", not of " + name);
    throw;
  }
}

template <class Number>
bool read_number(const std::string& text, Number& to) {
  const auto number = cli::parse_number<Number>(text);
  to = number.value_or(0);
  return number.has_value();
}

/// Puts the text of a flag where it belongs.
struct assign {
  settings& to;
  const bench_flag& which;
  const std::string& text;
  bool given;

  [[noreturn]] void refuse_text(const std::string& wanted) const {
    refuse("--" + std::string{which.name} + " must be " + wanted + ", not '" + text + "'");
  }

  void operator()(std::uint64_t settings::* field) const {
    if (!read_number(text, to.*field) || to.*field < which.least)
      refuse_text("an integer of at least " + std::to_string(which.least));
  }

  void operator()(double settings::* field) const {
    if (!read_number(text, to.*field) || !std::isfinite(to.*field) || to.*field < 0)
      refuse_text("a non-negative number");
  }

  void operator()(std::string settings::* field) const {
    to.*field = text;
  }

  void operator()(bool settings::* field) const {
    to.*field = given;
  }
};

std::vector<endpoint> read_endpoints(const std::string& flag, const std::string& list,
                                     bool tls_by_default) {
  std::vector<std::string> texts;
  std::istringstream parts{list + ","};
  for (std::string part; std::getline(parts, part, ',');)
    texts.push_back(part);
  auto result = dial::parse_addresses(texts, tls_by_default);
  for (std::size_t i = 0; i < texts.size(); ++i)
    if (!result[i].is_well_formed())
      refuse(flag + ": " + dial::malformed_endpoint(texts[i]));
  return result;
}

/// Splits --user name:password, unless --password is given.
void read_user(settings& chosen) {
  if (chosen.user.empty() && !chosen.password.empty())
    refuse("--password requires --user");
  if (chosen.user.empty() || !chosen.password.empty())
    return;
  const auto colon = chosen.user.find(':');
  if (colon == 0 || colon == chosen.user.npos)
    refuse("--user must be name:password, or a name together with --password");
  chosen.password = chosen.user.substr(colon + 1);
  chosen.user.resize(colon);
}

void check_load(const settings& chosen) {
  if (chosen.streams < chosen.connections)
    refuse("--streams counts the streams of all connections and must be at least --connections ("
           + std::to_string(chosen.connections) + "), not " + std::to_string(chosen.streams));
  if (chosen.threads > chosen.connections)
    refuse("--threads must be at most --connections (" + std::to_string(chosen.connections)
           + "), not " + std::to_string(chosen.threads));
  if (chosen.handshake && chosen.threads > 1)
    refuse("--handshake requires --threads 1");
  const auto capacity = key_space::capacity(chosen.key_size);
  if (chosen.keys > capacity)
    refuse("--key-size " + std::to_string(chosen.key_size) + " allows " + std::to_string(capacity)
           + " keys; --key-space " + std::to_string(chosen.keys) + " needs a larger --key-size");
}

void check_watch(const settings& chosen) {
  if (chosen.on_key > chosen.watchers)
    refuse("--on-key must be at most --watchers (" + std::to_string(chosen.watchers) + "), not "
           + std::to_string(chosen.on_key));
  const bool fanout = chosen.wanted == command::watch_fanout;
  if (fanout && !chosen.steady && (chosen.stall > 0 || chosen.rate > 0))
    refuse(std::string{chosen.stall > 0 ? "--stall" : "--rate"} + " requires --steady");
  if (fanout && chosen.steady && chosen.duration_seconds == 0)
    refuse("--steady needs a --duration");
  if (chosen.stall == 0)
    return;
  const auto on_key = chosen.on_key == 0 ? chosen.watchers : chosen.on_key;
  if (chosen.stall >= std::min(on_key, chosen.streams))
    refuse("--stall must be at most " + std::to_string(std::min(on_key, chosen.streams) - 1)
           + ", so that one stream that watches the key is still read");
}

void check_scenario(const settings& chosen) {
  const bool mix = chosen.wanted == command::kubernetes;
  const bool timed =
    mix || chosen.wanted == command::kubernetes_nodes || chosen.wanted == command::kubernetes_scale;
  if (timed && chosen.duration_seconds == 0)
    refuse("--duration must be greater than 0");
  if (chosen.churn < 0.001 || chosen.churn > 100)
    refuse("--churn must be from 0.001 to 100");
  if (chosen.speed < 0.001 || chosen.speed > 10'000)
    refuse("--speed must be from 0.001 to 10000");
  if (mix && chosen.renewal_rate == 0)
    refuse("--renewal-rate must be greater than 0");
  if (mix && chosen.page_rate == 0)
    refuse("--page-rate must be greater than 0");
  const bool fleet = chosen.wanted == command::fleet;
  if (fleet && chosen.value_size == 0)
    refuse("--value-size must be greater than 0");
  if ((timed || fleet || chosen.wanted == command::queue || chosen.from_prefix)
      && chosen.prefix.empty())
    refuse("--prefix must not be empty");
  if (chosen.from_prefix && chosen.verify > 0 && chosen.keys > 1)
    refuse("--verify with --from-prefix requires --key-space 1");
}

/// What --total and --duration mean together: whichever was given, or both.
void settle_end(settings& chosen, bool total_given) {
  if (chosen.duration_seconds > 0 && !total_given)
    chosen.total = 0;
  if (chosen.duration_seconds == 0 && chosen.total == 0)
    refuse("--total 0 needs a --duration");
}

} // namespace

settings read_settings(std::span<const std::string> arguments) {
  settings result;
  if (cli::asks_for_help(arguments)) {
    result.help_text = general_help();
    return result;
  }
  const auto& entry = command_of(arguments[0]);
  const auto known = flags_with(presets_of(entry));
  const auto values = parse(arguments.subspan(1), known, arguments[0]);
  if (values.given("help")) {
    result.help_text = help_of(entry);
    return result;
  }
  result.wanted = entry.which;
  for (const auto& each : presets_of(entry)) {
    const auto& which = *find_flag(each.name);
    std::visit(assign{result, which, values.text(each.name), values.given(each.name)}, which.field);
  }
  result.endpoints = read_endpoints("--endpoints", result.endpoint_list, result.tls().any());
  result.writer_endpoints =
    result.writer_endpoint_list.empty()
      ? result.endpoints
      : read_endpoints("--writer-endpoints", result.writer_endpoint_list, result.tls().any());
  read_user(result);
  if (result.output != "text" && result.output != "json")
    refuse("--output must be text or json, not '" + result.output + "'");
  if (result.timeout_seconds == 0)
    refuse("--timeout must be greater than 0");
  check_load(result);
  check_watch(result);
  check_scenario(result);
  if (std::ranges::count(entry.flags, "total", &preset::name) != 0)
    settle_end(result, values.given("total"));
  return result;
}

} // namespace troupe::bench
