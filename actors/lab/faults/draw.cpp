#include "actors/lab/faults/draw.hpp"

#include "actors/lab/core/definition.hpp"
#include "actors/lab/faults/script.hpp"

#include <algorithm>
#include <array>
#include <stdexcept>
#include <utility>

namespace troupe::lab::detail {

namespace {

using std::chrono::milliseconds;

/// A protocol that decides once is done within 20 ms, while a lease takes seconds to expire.
milliseconds draw_scale(fault_source& source) {
  const std::array scales{milliseconds{20}, milliseconds{200}, milliseconds{1000}, source.period,
                          source.period};
  const auto index = static_cast<std::size_t>(source.between(0, std::ssize(scales) - 1));
  return std::min(scales.at(index), source.period);
}

/// Uses only some kinds in a run, so that the effects of one do not always hide those of another.
std::vector<const fault_kind*> draw_subset(std::vector<const fault_kind*> kinds,
                                           fault_source& source) {
  const auto most = source.between(1, std::ssize(kinds));
  const auto count = source.between(1, most);
  while (std::ssize(kinds) > count)
    kinds.erase(kinds.begin() + source.between(0, std::ssize(kinds) - 1));
  return kinds;
}

/// Most faults of a run start within `scale`, or as the previous one ends, so that they interact.
milliseconds draw_start(const std::vector<fault>& earlier, milliseconds scale,
                        fault_source& source) {
  const auto choice = source.between(0, 9);
  if (choice == 0)
    return milliseconds{0};
  if (choice <= 2 && !earlier.empty() && earlier.back().lasts != fault::forever) {
    const auto start =
      earlier.back().at + earlier.back().lasts + milliseconds{source.between(0, 20)};
    if (start < source.period)
      return start;
  }
  const auto limit = choice <= 4 ? draw_scale(source) : scale;
  return milliseconds{source.between(0, limit.count() - 1)};
}

} // namespace

fault_source make_fault_source(const definition& experiment, std::mt19937_64& random) {
  fault_source source{
    .random = random, .nodes = {}, .unreliable = {}, .period = experiment.options.fault_period};
  for (node_id id = 1; id <= experiment.size(); ++id) {
    source.nodes.push_back(id);
    if (!experiment.at(id).reliable)
      source.unreliable.push_back(id);
  }
  return source;
}

bool complete_fault(const definition& experiment, const fault_kind& kind, fault_source& source,
                    fault& drawn) {
  if (kind.draw && !kind.draw(drawn, source))
    return false;
  if (const auto error = fault_error(experiment, drawn); !error.empty())
    throw std::invalid_argument{"the draw function of '" + kind.name
                                + "' made an invalid fault: " + error};
  if (drawn.lasts != fault::forever)
    drawn.lasts = std::min(drawn.lasts, source.period - drawn.at);
  return true;
}

std::vector<fault> draw_faults(const definition& experiment, const std::vector<std::string>& kinds,
                               std::uint64_t seed) {
  for (const auto& name : kinds)
    require_fault_kind(experiment, name);
  std::vector<const fault_kind*> enabled;
  for (const auto& kind : experiment.fault_kinds)
    if (std::ranges::find(kinds, kind.name) != kinds.end())
      enabled.push_back(&kind);
  const auto period = experiment.options.fault_period;
  if (enabled.empty() || experiment.options.max_faults == 0 || period.count() <= 0)
    return {};

  // The constant separates this sequence from the simulation's, which has the same seed.
  std::mt19937_64 random{seed ^ 0x6661756c7473};
  auto source = make_fault_source(experiment, random);
  enabled = draw_subset(std::move(enabled), source);
  const auto scale = draw_scale(source);
  std::vector<fault> script;
  for (auto count = source.between(1, experiment.max_timed_faults()); count > 0; --count) {
    const auto& kind =
      *enabled.at(static_cast<std::size_t>(source.between(0, std::ssize(enabled) - 1)));
    fault drawn{.at = draw_start(script, scale, source), .kind = kind.name};
    const auto longest = std::min(draw_scale(source), period - drawn.at);
    drawn.lasts =
      kind.permanent ? fault::forever : milliseconds{source.between(1, longest.count())};
    if (complete_fault(experiment, kind, source, drawn))
      script.push_back(std::move(drawn));
  }
  std::ranges::stable_sort(script, {}, &fault::at);
  return script;
}

} // namespace troupe::lab::detail
