#include "actors/sim/scenario/run_timeline.hpp"

#include "actors/sim/cluster/cluster.hpp"

#include <algorithm>
#include <array>
#include <cctype>
#include <fmt/format.h>
#include <optional>
#include <ranges>
#include <utility>

namespace troupe::sim {

namespace {

/// A node's last routine events before its violation are shown, since one may be the cause.
constexpr int last_events_shown = 8;

/// Returns the node that `text` names first, as in "n2 does not start", or 0.
node_number first_node_in(std::string_view text, unsigned machines) {
  const auto is_word = [&](std::size_t at) {
    return at < text.size() && std::isalnum(static_cast<unsigned char>(text[at])) != 0;
  };
  for (std::size_t at = 0; at < text.size(); ++at)
    for (node_number node = 1; node <= machines && (at == 0 || !is_word(at - 1)); ++node)
      if (const auto lane = fmt::format("n{}", node);
          text.substr(at).starts_with(lane) && !is_word(at + lane.size()))
        return node;
  return 0;
}

std::string with_lane_names(std::string text, cluster& ended) {
  for (node_number node = 1; node <= ended.size(); ++node) {
    if (ended.node(node).id() == member_id{})
      continue;
    const auto member = fmt::format("member {}", ended.node(node).id().value);
    for (auto at = text.find(member); at != std::string::npos; at = text.find(member, at))
      text.replace(at, member.size(), fmt::format("n{}", node));
  }
  return text;
}

/// Such as "c3.1: put b -> revision 320".
std::string call_label(const operation& made) {
  constexpr std::array verbs{"get", "put", "delete"};
  const auto& call = made.call;
  const auto request =
    call.compares.empty() && call.success.size() == 1
      ? fmt::format("{} {}", verbs.at(static_cast<std::size_t>(call.success[0].kind)),
                    call.success[0].key)
      : "txn";
  return fmt::format("{}: {} -> {}", made.client, request,
                     made.result ? fmt::format("revision {}", made.result->revision) : "unknown");
}

/// Adds the calls that the failure cites, and moves the violation to the end of the last one.
void add_cited_calls(timeline& run, const history& calls, const std::string& failure,
                     trace_event& violation) {
  std::optional<sim_time> last;
  const auto cite = [&](const auto& call, node_number node) {
    const sim_time end{call.returned == open_end ? call.invoked : call.returned};
    if (!last || end > *last) {
      violation.sent = violation.at = *(last = end);
      violation.from = node;
    }
    return end;
  };
  for (const auto& call : calls.leases)
    if (failure.find(describe(call)) != std::string::npos)
      cite(call, 0);
  for (const auto& call : calls.operations) {
    if (failure.find(describe(call)) == std::string::npos)
      continue;
    const auto node = first_node_in(call.member, static_cast<unsigned>(run.lanes.size()));
    run.events.push_back({.kind = trace_event::type::operation,
                          .sent = sim_time{call.invoked},
                          .at = cite(call, node),
                          .from = node,
                          .text = call_label(call)});
  }
}

void add_violation(timeline& run, cluster& ended, const history& calls) {
  const auto text = with_lane_names(ended.failure(), ended);
  const auto headline = text.substr(0, std::min(text.find(": "), text.find('\n')));
  const auto rest = text.find_first_not_of(": \n", headline.size());
  trace_event violation{.kind = trace_event::type::violation,
                        .sent = ended.now(),
                        .at = ended.now(),
                        .from = first_node_in(headline, ended.size()),
                        .text = headline,
                        .detail = rest == std::string::npos ? "" : text.substr(rest)};
  add_cited_calls(run, calls, ended.failure(), violation);
  int shown = 0;
  for (auto& event : run.events | std::views::reverse) {
    const bool is_on_node =
      violation.from == 0 || event.from == violation.from || event.to == violation.from;
    if (is_on_node && event.at <= violation.at && shown++ < last_events_shown)
      event.background = false;
  }
  run.events.push_back(std::move(violation));
}

} // namespace

timeline timeline_of(cluster& ended, const history& calls, std::string title) {
  timeline run{.title = std::move(title), .lanes = {}, .events = ended.log().last_events()};
  for (node_number node = 1; node <= ended.size(); ++node)
    run.lanes.push_back(fmt::format("n{}", node));
  // Healing ends the faults that were to last longer.
  const auto healed = std::ranges::find(run.events, trace_event::type::healed, &trace_event::kind);
  if (healed != run.events.end())
    for (auto& event : std::ranges::subrange{run.events.begin(), healed})
      event.at = std::min(event.at, healed->at);
  if (!ended.failure().empty())
    add_violation(run, ended, calls);
  return run;
}

} // namespace troupe::sim
