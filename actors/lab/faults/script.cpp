#include "actors/lab/faults/script.hpp"

#include "actors/cli/value_text.hpp"
#include "actors/lab/core/definition.hpp"
#include "actors/sim/core/script_text.hpp"

#include <algorithm>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <ranges>
#include <set>
#include <stdexcept>

namespace troupe::lab::detail {

namespace {

constexpr std::string_view fault_syntax =
  "MILLISECONDS KIND [nodes=NAME,...] [lasts=MILLISECONDS|forever] [amount=N]";

/// Quotes input for an error message, which stays one short line.
std::string quote_input(std::string_view text) {
  constexpr std::size_t longest = 60;
  std::string result{text.substr(0, longest)};
  std::ranges::replace_if(result, [](unsigned char byte) { return byte < ' ' || byte > '~'; }, '?');
  return "'" + result + (text.size() > longest ? "...'" : "'");
}

std::int64_t parse_integer(std::string_view text, std::string_view expected) {
  if (const auto number = cli::parse_number<std::int64_t>(text))
    return *number;
  throw std::invalid_argument{fmt::format("expected {}, not {}", expected, quote_input(text))};
}

std::vector<node_id> parse_nodes(const definition& experiment, std::string_view list) {
  std::vector<node_id> nodes;
  for (const auto name : sim::split_at(list, ",")) {
    if (name.empty())
      throw std::invalid_argument{"expected node names after nodes=, with commas and no spaces"};
    const auto id = experiment.find_node(name);
    if (!id) {
      std::vector<std::string_view> known;
      for (node_id each = 1; each <= experiment.size(); ++each)
        known.emplace_back(experiment.at(each).name);
      throw std::invalid_argument{fmt::format("unknown node {}; expected one of {}",
                                              quote_input(name), fmt::join(known, ", "))};
    }
    nodes.push_back(*id);
  }
  return nodes;
}

void parse_field(const definition& experiment, std::string_view word, fault& parsed) {
  const auto value = word.substr(word.find('=') + 1);
  if (word.starts_with("nodes="))
    parsed.nodes = parse_nodes(experiment, value);
  else if (word == "lasts=forever")
    parsed.lasts = fault::forever;
  else if (word.starts_with("lasts="))
    parsed.lasts = std::chrono::milliseconds{
      parse_integer(value, "whole milliseconds or 'forever' after lasts=")};
  else if (word.starts_with("amount="))
    parsed.amount = parse_integer(value, "an integer after amount=");
  else
    throw std::invalid_argument{
      fmt::format("unexpected {}; a fault is {}", quote_input(word), fault_syntax)};
}

fault parse_fault(const definition& experiment, const sim::script_entry& entry) {
  if (entry.kind.empty())
    throw std::invalid_argument{
      fmt::format("incomplete fault {}; expected {}", quote_input(entry.at), fault_syntax)};
  const std::chrono::milliseconds at{
    parse_integer(entry.at, "the start time in whole milliseconds")};
  const auto& kind = require_fault_kind(experiment, entry.kind);
  const auto period = experiment.options.fault_period;
  fault parsed{.at = at, .kind = kind.name, .lasts = kind.permanent ? fault::forever : period};
  std::set<std::string_view> fields;
  for (const auto word : entry.fields) {
    parse_field(experiment, word, parsed);
    if (const auto field = word.substr(0, word.find('=')); !fields.insert(field).second)
      throw std::invalid_argument{fmt::format("{}= is given twice", field)};
  }
  if (const auto error = fault_error(experiment, parsed); !error.empty())
    throw std::invalid_argument{error};
  if (parsed.lasts != fault::forever)
    parsed.lasts = std::min(parsed.lasts, period - at);
  return parsed;
}

} // namespace

const fault_kind& require_fault_kind(const definition& experiment, std::string_view name) {
  if (const auto* kind = experiment.find_fault_kind(name))
    return *kind;
  const auto known = std::views::transform(experiment.fault_kinds, &fault_kind::name);
  throw std::invalid_argument{
    fmt::format("unknown fault {}; expected one of {}", quote_input(name), fmt::join(known, ", "))};
}

std::string fault_error(const definition& experiment, const fault& checked) {
  const auto* kind = experiment.find_fault_kind(checked.kind);
  if (kind == nullptr)
    return "unknown fault " + quote_input(checked.kind);
  const auto period = experiment.options.fault_period;
  if (checked.at.count() < 0 || checked.at >= period)
    return fmt::format("{} must start within the fault period of {} ms, not at {}", kind->name,
                       period.count(), checked.at.count());
  if (checked.lasts.count() < 1)
    return kind->name + " must last at least 1 ms";
  if (kind->permanent && checked.lasts != fault::forever)
    return kind->name + " always lasts forever; leave out lasts=";
  for (const auto id : checked.nodes) {
    if (id == 0 || id > experiment.size())
      return fmt::format("{} names node {}; ids are from 1 to {}", kind->name, id,
                         experiment.size());
    if (std::ranges::count(checked.nodes, id) > 1)
      return fmt::format("{} names {} twice", kind->name, experiment.at(id).name);
  }
  const auto error = kind->check ? kind->check(checked, experiment.size()) : std::string{};
  return error.empty() ? error : kind->name + " " + error;
}

std::string print_fault(const definition& experiment, const fault& printed) {
  auto line = fmt::format("{} {}", printed.at.count(), printed.kind);
  for (std::size_t index = 0; index < printed.nodes.size(); ++index)
    line += (index == 0 ? " nodes=" : ",") + experiment.at(printed.nodes[index]).name;
  line += printed.lasts == fault::forever ? " lasts=forever"
                                          : fmt::format(" lasts={}", printed.lasts.count());
  if (printed.amount != 0)
    line += fmt::format(" amount={}", printed.amount);
  return line;
}

std::vector<fault> parse_script(const definition& experiment, std::string_view text) {
  std::vector<fault> script;
  sim::for_each_script_entry(text, [&](const sim::script_entry& entry) {
    script.push_back(parse_fault(experiment, entry));
  });
  std::ranges::stable_sort(script, {}, &fault::at);
  return script;
}

} // namespace troupe::lab::detail
