#include "actors/sim/chart/sequence.hpp"

#include <algorithm>
#include <set>
#include <utility>

namespace troupe::sim::chart {

namespace {

std::vector<std::string> names_of(const timeline& run) {
  auto highest = std::max<std::size_t>(run.lanes.size(), 1);
  for (const auto& event : run.events) {
    highest = std::max<std::size_t>({highest, event.from, event.to});
    for (const auto& [from, to] : event.cut)
      highest = std::max<std::size_t>({highest, from, to});
  }
  std::vector<std::string> names(1);
  for (std::size_t i = 0; i < highest; ++i) {
    const bool named = i < run.lanes.size() && !run.lanes[i].empty();
    names.push_back(named ? run.lanes[i] : "n" + std::to_string(i + 1));
  }
  return names;
}

/// An operation is recorded when it ends, so its start sorts behind the other effects of the step
/// that invoked it, such as requests that were lost at once. Moves it before them.
void start_operations_before_their_requests(std::vector<row>& rows) {
  const auto in_same_step = [](const row& effect, const row& start) {
    return (effect.is(event_type::lost) || effect.is(event_type::state))
           && effect.event->sent == start.at && effect.event->from == start.event->from;
  };
  for (std::size_t i = 0; i < rows.size(); ++i) {
    if (!rows[i].is(event_type::operation) || rows[i].ends)
      continue;
    for (auto j = i; j > 0 && in_same_step(rows[j - 1], rows[j]); --j)
      std::swap(rows[j - 1], rows[j]);
  }
}

std::vector<row> sorted_rows(const timeline& run) {
  std::vector<row> rows;
  sim_time end{0};
  for (const auto& event : run.events)
    end = std::max(end, event.kind == event_type::fault ? event.sent : event.at);
  for (const auto& event : run.events) {
    const bool lasts = event.kind == event_type::operation
                       || (event.kind == event_type::fault && event.at > event.sent);
    if (lasts)
      rows.push_back({.event = &event, .at = std::min(event.sent, event.at)});
    // A permanent fault is recorded as lasting to the end of the run.
    if (!lasts || event.kind != event_type::fault || event.at < end)
      rows.push_back({.event = &event, .at = event.at, .ends = lasts});
  }
  std::ranges::stable_sort(rows, {}, &row::at);
  start_operations_before_their_requests(rows);
  return rows;
}

/// Returns false if the row leaves the scene as it is.
bool advance(scene& current, const row& next) {
  auto& lane = current.lanes[next.event->from];
  switch (next.event->kind) {
  case event_type::crashed:
    lane.status = node_status::down;
    return true;
  case event_type::paused:
    lane.status = node_status::paused;
    return true;
  case event_type::restarted:
  case event_type::resumed:
    lane.status = node_status::running;
    return true;
  case event_type::operation:
    lane.open_operations = next.ends ? lane.open_operations - 1 : lane.open_operations + 1;
    return true;
  case event_type::fault:
    if (next.ends)
      std::erase(current.faults, next.event);
    else if (next.event->at > next.event->sent)
      current.faults.push_back(next.event);
    return true;
  default:
    return false;
  }
}

} // namespace

bool row::is_fault() const {
  return is(event_type::fault) || is(event_type::healed) || is(event_type::crashed)
         || is(event_type::restarted) || is(event_type::paused) || is(event_type::resumed);
}

sequence::sequence(const timeline& run) : names{names_of(run)}, initial_states(names.size()) {
  // A restart, a resumption or the end of all faults says enough about the end of a fault.
  std::set<std::pair<sim_time, node_number>> recoveries;
  for (const auto& event : run.events) {
    if (event.kind == event_type::restarted || event.kind == event_type::resumed
        || event.kind == event_type::healed)
      recoveries.emplace(event.at, event.from);
  }
  scene current{std::vector<scene::lane>(names.size())};
  scenes.push_back(current);
  auto states = initial_states;
  for (auto next : sorted_rows(run)) {
    const auto& event = *next.event;
    if (advance(current, next))
      scenes.push_back(current);
    next.scene = scenes.size() - 1;
    if (next.is(event_type::crashed))
      states[event.from] = {};
    if (next.is(event_type::state)) {
      next.previous_state = std::exchange(states[event.from], event.text);
      if (next.previous_state == event.text)
        continue;
      if (next.at < instant && initial_states[event.from].empty()) {
        initial_states[event.from] = event.text;
        continue;
      }
    }
    const bool implied = next.is(event_type::fault) && next.ends
                         && (recoveries.contains({next.at, 0})
                             || (event.cut.empty() && recoveries.contains({next.at, event.from})));
    if (!implied)
      rows.push_back(next);
  }
}

std::vector<std::string_view> sequence::states_before(std::size_t end) const {
  auto states = initial_states;
  for (std::size_t i = 0; i < end; ++i) {
    if (rows[i].is(event_type::state))
      states[rows[i].event->from] = rows[i].event->text;
    else if (rows[i].is(event_type::crashed))
      states[rows[i].event->from] = {};
  }
  return states;
}

} // namespace troupe::sim::chart
