#include "actors/sim/chart/captions.hpp"

#include "actors/sim/chart/text.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <map>
#include <string_view>
#include <vector>

namespace troupe::sim::chart {

namespace {

using node_set = std::set<node_number>;

/// Groups the senders of a fault's cut links by the receivers that they cannot reach.
std::map<node_set, node_set> unreachable_by_senders(const trace_event& fault) {
  std::map<node_number, node_set> unreachable;
  for (const auto& [from, to] : fault.cut)
    unreachable[from].insert(to);
  std::map<node_set, node_set> senders;
  for (const auto& [from, receivers] : unreachable)
    senders[receivers].insert(from);
  std::map<node_set, node_set> result;
  for (const auto& [receivers, group] : senders)
    result[group] = receivers;
  return result;
}

} // namespace

std::string describe_fold(const sequence& run, row_range rows) {
  std::size_t messages = 0;
  std::size_t lost = 0;
  std::map<std::string_view, std::size_t> others;
  for (auto i = rows.begin; i < rows.end; ++i) {
    const auto& each = run.rows[i];
    if (each.event->background)
      continue;
    lost += each.is(event_type::lost) ? 1 : 0;
    if (each.is_message())
      ++messages;
    else if (each.is(event_type::timer))
      ++others["timer"];
    else if (each.is(event_type::state))
      ++others["state change"];
    else
      ++others[each.is(event_type::note) ? "note" : "other event"];
  }
  std::vector<std::string> parts;
  const auto count = [&](std::size_t number, std::string_view noun) {
    parts.push_back(
      fmt::format("{} {}{}{}", number, parts.empty() ? "more " : "", noun, number > 1 ? "s" : ""));
  };
  if (messages > 0)
    count(messages, "message");
  if (lost > 0)
    parts.back() += fmt::format(" ({} lost)", lost);
  for (const auto& [noun, number] : others)
    count(number, noun);
  const auto span = run.rows[rows.end - 1].at - run.rows[rows.begin].at;
  return fmt::format("{}{}", fmt::join(parts, ", "),
                     span > sim_time{0} ? " over " + format_span(span) : "");
}

std::string describe_cut(const sequence& run, const trace_event& fault) {
  const auto list = [&](const node_set& nodes) {
    std::vector<std::string_view> names;
    for (const auto node : nodes)
      names.emplace_back(run.names[node]);
    return fmt::format(fmt::runtime(names.size() > 1 ? "{{{}}}" : "{}"), fmt::join(names, ", "));
  };
  const auto groups = unreachable_by_senders(fault);
  std::vector<std::string> parts;
  for (const auto& [senders, receivers] : groups) {
    const auto reverse = groups.find(receivers);
    if (reverse == groups.end() || reverse->second != senders)
      parts.push_back(fmt::format("from {} to {}", list(senders), list(receivers)));
    else if (senders < receivers)
      parts.push_back(fmt::format("between {} and {}", list(senders), list(receivers)));
  }
  if (parts.empty())
    return {};
  return fmt::format("no messages {}{}", fmt::join(parts, "; "),
                     groups.size() == 1 ? " (one way only)" : "");
}

std::set<node_number> cut_off_nodes(const trace_event& fault) {
  node_set smallest;
  for (const auto& [senders, receivers] : unreachable_by_senders(fault)) {
    for (const auto* side : {&senders, &receivers}) {
      if (smallest.empty() || side->size() < smallest.size())
        smallest = *side;
    }
  }
  return smallest;
}

} // namespace troupe::sim::chart
