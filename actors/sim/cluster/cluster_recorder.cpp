#include "actors/sim/cluster/cluster_recorder.hpp"

#include <algorithm>
#include <array>
#include <fmt/format.h>

namespace troupe::sim {

namespace {

std::string lane_or(node_number node, const char* if_none) {
  return node == 0 ? if_none : fmt::format("n{}", node);
}

std::string fault_label(const fault& what) {
  if (affects_witness(what.kind))
    return fmt::format("{}{}{}", name(what.kind),
                       what.node == 0 ? "" : " from " + lane_or(what.node, ""),
                       what.peer == 0 ? "" : " to " + lane_or(what.peer, ""));
  const auto links =
    what.node == 0 && what.peer == 0
      ? std::string{"on all links"}
      : fmt::format("from {} to {}", lane_or(what.node, "all"), lane_or(what.peer, "all"));
  switch (what.kind) {
  case fault_kind::cut:
    return "cut " + links;
  case fault_kind::flap:
    return fmt::format("flap every {} ms {}", what.amount, links);
  case fault_kind::drop:
  case fault_kind::duplicate:
    return fmt::format("{} {} % {}", name(what.kind), what.amount, links);
  case fault_kind::delay:
  case fault_kind::reorder:
    return fmt::format("{} by up to {} ms {}", name(what.kind), what.amount, links);
  case fault_kind::bandwidth:
    return fmt::format("{} kB/s {}", what.amount, links);
  case fault_kind::open_load:
  case fault_kind::closed_load:
    return fmt::format("{} of {} on {}", name(what.kind), what.amount, lane_or(what.node, "all"));
  case fault_kind::clock_jump:
    return fmt::format("clock_jump by {} ms {}", what.amount, lane_or(what.node, ""));
  case fault_kind::clock_rate:
    return fmt::format("clock at {:.2f}x {}", static_cast<double>(what.amount) / 1e6,
                       lane_or(what.node, ""));
  case fault_kind::transfer:
    return "transfer leadership to " + lane_or(what.node, "none");
  default:
    return fmt::format("{} {}{}", name(what.kind), lane_or(what.node, "the leader"),
                       what.peer == 0 ? "" : " " + lane_or(what.peer, ""));
  }
}

sim_time fault_length(const fault& what) {
  switch (what.kind) {
  case fault_kind::strand:
    return what.lasts + std::chrono::milliseconds{what.amount};
  // These take effect at a later disk access.
  case fault_kind::torn_write:
  case fault_kind::disk_error:
  case fault_kind::disk_full:
    return sim_time{0};
  default:
    return what.lasts;
  }
}

bool cuts_link(const fault& what, node_number from, node_number to) {
  if (what.kind == fault_kind::strand)
    return what.node == from || what.node == to;
  return (what.kind == fault_kind::cut || what.kind == fault_kind::flap)
         && (what.node == 0 || what.node == from) && (what.peer == 0 || what.peer == to);
}

} // namespace

/// Elections, rejected appends and the ends of a snapshot transfer are not routine. Neither is an
/// append that changes the configuration, or is the first on its link with its term and fate.
bool cluster_recorder::is_routine(node_number from, node_number to, const letter& what,
                                  fate outcome) {
  if (const auto* snapshot = std::get_if<snapshot_message>(&what))
    return !std::holds_alternative<snapshot_offer>(*snapshot)
           && !std::holds_alternative<snapshot_end>(*snapshot)
           && !std::holds_alternative<state_wanted_v1>(*snapshot);
  const auto* message = std::get_if<raft::peer_message>(&what);
  if (message == nullptr)
    return true;
  if (const auto* reply = std::get_if<append_reply>(message))
    return reply->success;
  if (const auto* request = std::get_if<append>(message)) {
    if (outcome == fate::dropped)
      return true;
    const std::pair current{request->term, outcome};
    return std::exchange(last_appends_[{from, to}], current) == current
           && std::ranges::count(request->entries, entry_kind::configuration, &entry::kind) == 0;
  }
  return !std::holds_alternative<request_vote>(*message)
         && !std::holds_alternative<request_vote_reply>(*message)
         && !std::holds_alternative<timeout_now>(*message);
}

void cluster_recorder::message(node_number from, node_number to, sim_time sent, const letter& what,
                               fate outcome) {
  trace_.event([&] {
    constexpr std::array causes{"", "link cut", "dropped", "receiver down", "refused"};
    return trace_event{.kind = outcome == fate::delivered ? trace_event::type::delivered
                                                          : trace_event::type::lost,
                       .sent = sent,
                       .at = now_,
                       .from = from,
                       .to = to,
                       .text = describe(what),
                       .detail = causes.at(static_cast<std::size_t>(outcome)),
                       .background = is_routine(from, to, what, outcome)};
  });
}

void cluster_recorder::state(node_number node, const raft_view& view) {
  if (!trace_.keeps_events())
    return;
  const auto [known, is_first] = views_.try_emplace(node, view);
  const auto before = std::exchange(known->second, view);
  const bool is_same_role = !is_first && before.role == view.role && before.term == view.term
                            && before.leader == view.leader;
  if (is_same_role && before.commit == view.commit)
    return;
  constexpr std::array roles{"follower", "pre-candidate", "candidate", "leader", "learner"};
  add(trace_event::type::state, node,
      fmt::format("role={}, term={}, leader={}, commit={}",
                  roles.at(static_cast<std::size_t>(view.role)), view.term.value,
                  lane_or(view.leader, "none"), view.commit.value),
      is_same_role);
}

void cluster_recorder::stopped(node_number node, std::string_view how) {
  views_.erase(node);
  paused_.erase(node);
  stopped_.insert(node);
  add(trace_event::type::crashed, node, how);
}

void cluster_recorder::started(node_number node) {
  if (stopped_.erase(node) == 0)
    return;
  add(trace_event::type::restarted, node, "restarted");
  if (paused_.contains(node))
    add(trace_event::type::paused, node, "paused");
}

void cluster_recorder::paused(node_number node) {
  if (paused_.insert(node).second && !stopped_.contains(node))
    add(trace_event::type::paused, node, "paused");
}

void cluster_recorder::resumed(node_number node) {
  if (paused_.erase(node) != 0 && !stopped_.contains(node))
    add(trace_event::type::resumed, node, "resumed");
}

void cluster_recorder::note(node_number node, std::string_view text) {
  add(trace_event::type::note, node, text);
}

void cluster_recorder::injected(const fault& what, unsigned machines) {
  trace_.event([&] {
    trace_event event{.kind = trace_event::type::fault,
                      .sent = now_,
                      .at = now_ + fault_length(what),
                      .from = what.peer == 0 && what.node <= machines ? what.node : 0,
                      .text = fault_label(what)};
    for (node_number from = 1; from <= machines; ++from)
      for (node_number to = 1; to <= machines; ++to)
        if (from != to && cuts_link(what, from, to))
          event.cut.emplace_back(from, to);
    return event;
  });
}

void cluster_recorder::healed() {
  add(trace_event::type::healed, 0, "the faults stop");
}

void cluster_recorder::add(trace_event::type kind, node_number node, std::string_view text,
                           bool background) {
  trace_.event([&] {
    return trace_event{.kind = kind,
                       .sent = now_,
                       .at = now_,
                       .from = node,
                       .text = std::string{text},
                       .background = background};
  });
}

} // namespace troupe::sim
