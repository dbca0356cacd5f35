#include "actors/lab/faults/script.hpp"

#include "actors/lab/core/definition.hpp"
#include "actors/sim/core/script_fields.hpp"

#include <algorithm>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <ranges>
#include <stdexcept>

namespace troupe::lab::detail {

namespace {

std::vector<sim::script_field> fields_of(const definition& experiment, fault& bound) {
  const auto names =
    std::views::transform(bound.nodes, [&](node_id id) { return experiment.at(id).name; });
  const auto read_nodes = [&](std::string_view list) {
    for (const auto name : sim::split_at(list, ","))
      bound.nodes.push_back(require_node(experiment, name));
  };
  return {{"nodes", fmt::to_string(fmt::join(names, ",")), read_nodes},
          sim::number_field("lasts", bound.lasts,
                            {.word = "forever", .word_value = fault::forever.count()}),
          sim::number_field("amount", bound.amount, {.least = INT64_MIN, .most = INT64_MAX})};
}

fault parse_fault(const definition& experiment, std::chrono::milliseconds at,
                  const sim::script_entry& entry) {
  const auto& kind = require_fault_kind(experiment, entry.kind);
  const auto period = experiment.options.fault_period;
  fault parsed{.at = at, .kind = kind.name, .lasts = kind.permanent ? fault::forever : period};
  sim::read_fields(entry, fields_of(experiment, parsed));
  if (const auto error = fault_error(experiment, parsed); !error.empty())
    throw std::invalid_argument{error};
  if (parsed.lasts != fault::forever)
    parsed.lasts = std::min(parsed.lasts, period - at);
  return parsed;
}

} // namespace

const fault_kind& require_fault_kind(const definition& experiment, std::string_view name) {
  const auto known = std::views::transform(experiment.fault_kinds, &fault_kind::name);
  return experiment.fault_kinds.at(sim::index_of_name("fault", name, {known.begin(), known.end()}));
}

node_id require_node(const definition& experiment, std::string_view name) {
  std::vector<std::string_view> known;
  for (node_id id = 1; id <= experiment.size(); ++id)
    known.emplace_back(experiment.at(id).name);
  return static_cast<node_id>(sim::index_of_name("node", name, known) + 1);
}

std::string fault_error(const definition& experiment, const fault& checked) {
  const auto* kind = experiment.find_fault_kind(checked.kind);
  if (kind == nullptr)
    return "unknown fault '" + checked.kind + "'";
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

std::string print_fault(const definition& experiment, fault printed) {
  return fmt::format("{} {}", printed.at.count(),
                     sim::print_fields(printed.kind, fields_of(experiment, printed)));
}

std::vector<fault> parse_script(const definition& experiment, std::string_view text) {
  return sim::parse_fault_script<fault>(text, std::bind_front(parse_fault, std::cref(experiment)));
}

} // namespace troupe::lab::detail
