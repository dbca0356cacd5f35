#include "actors/lab/run/failure_context.hpp"

#include <algorithm>
#include <fmt/format.h>
#include <map>

namespace troupe::lab::detail {

namespace {

using event_type = sim::trace_event::type;

/// Empty for the events that a report leaves out.
std::string event_summary(const sim::timeline& run, const sim::trace_event& event) {
  switch (event.kind) {
  case event_type::fault:
    return "fault: " + event.text;
  case event_type::healed:
    return event.text;
  case event_type::crashed:
  case event_type::restarted:
  case event_type::paused:
  case event_type::resumed:
  case event_type::note:
  case event_type::operation:
    return run.lanes.at(event.from - 1) + ": " + event.text;
  default:
    return {};
  }
}

} // namespace

std::vector<std::string> events_before(const sim::timeline& run, sim::sim_time time) {
  std::multimap<sim::sim_time, std::string> last;
  for (const auto& event : run.events) {
    const auto at = event.kind == event_type::fault ? event.sent : event.at;
    if (at > time || event.background)
      continue;
    if (auto text = event_summary(run, event); !text.empty())
      last.emplace(at, std::move(text));
    if (last.size() > sim::timeline::reported_events)
      last.erase(last.begin());
  }
  std::vector<std::string> result;
  result.reserve(last.size());
  for (const auto& [at, text] : last)
    result.push_back(fmt::format("{:.3f} s  {}", std::chrono::duration<double>{at}.count(), text));
  return result;
}

std::vector<std::string> states_at(const sim::timeline& run, sim::sim_time time) {
  struct node_view {
    std::string state;
    bool down = false;
    bool paused = false;
  };
  std::map<sim::node_number, node_view> nodes;
  for (const auto& event : run.events) {
    if (event.at > time)
      continue;
    if (event.kind == event_type::state)
      nodes[event.from].state = event.text;
    else if (event.kind == event_type::crashed || event.kind == event_type::restarted)
      nodes[event.from] = {.down = event.kind == event_type::crashed};
    else if (event.kind == event_type::paused || event.kind == event_type::resumed)
      nodes[event.from].paused = event.kind == event_type::paused;
  }
  std::vector<std::string> result;
  for (const auto& [machine, node] : nodes) {
    const auto& name = run.lanes.at(machine - 1);
    if (node.down)
      result.push_back(name + ": down");
    else if (!node.state.empty())
      result.push_back(name + ": " + node.state + (node.paused ? " (paused)" : ""));
  }
  return result;
}

} // namespace troupe::lab::detail
