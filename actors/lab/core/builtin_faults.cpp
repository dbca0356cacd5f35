#include "actors/lab/core/builtin_faults.hpp"

#include <algorithm>
#include <array>
#include <fmt/format.h>
#include <utility>

namespace troupe::lab {

std::int64_t fault_source::between(std::int64_t first, std::int64_t last) {
  return first
         + static_cast<std::int64_t>(random() % (static_cast<std::uint64_t>(last - first) + 1));
}

std::vector<node_id> fault_source::choose(std::vector<node_id> candidates, std::size_t count) {
  while (candidates.size() > count)
    candidates.erase(candidates.begin() + between(0, std::ssize(candidates) - 1));
  std::ranges::sort(candidates);
  return candidates;
}

namespace detail {

namespace {

// -- What a script may say

enum class nodes_rule : std::uint8_t { optional, required, one_side };

/// Without a `meaning`, the kind takes no amount.
struct amount_rule {
  const char* meaning = nullptr;
  std::int64_t least = 0;
  std::int64_t most = 0;
};

constexpr amount_rule percent_amount{"percent of the messages", 1, 100};
constexpr amount_rule delay_amount{"milliseconds", 1, 600'000};
constexpr amount_rule rate_amount{"percent of the true rate", 10, 500};
constexpr amount_rule access_amount{"disk accesses that succeed first", 0, 1'000'000};
constexpr amount_rule in_flight_amount{"1 also loses the messages in flight", 0, 1};

auto checker_for(nodes_rule nodes, amount_rule amount = {}) {
  return [=](const fault& checked, node_id size) -> std::string {
    if (nodes == nodes_rule::required && checked.nodes.empty())
      return "needs nodes=NAME,...";
    if (nodes == nodes_rule::one_side && (checked.nodes.empty() || checked.nodes.size() >= size))
      return "needs nodes=NAME,... with the nodes on one side: at least one, and not all";
    if (checked.amount >= amount.least && checked.amount <= amount.most)
      return {};
    if (amount.meaning == nullptr)
      return "takes no amount";
    return fmt::format("needs amount=N, from {} to {} ({})", amount.least, amount.most,
                       amount.meaning);
  };
}

// -- Drawing

/// Chooses all links, or those of one node.
void draw_links(fault& drawn, fault_source& source) {
  if (source.between(0, 1) == 0)
    drawn.nodes = source.choose(source.nodes, 1);
}

bool draw_percent(fault& drawn, fault_source& source) {
  draw_links(drawn, source);
  drawn.amount = 10 * source.between(1, 7);
  return true;
}

/// Leaves time for the delayed messages to arrive. `fault_schedule` handles overlapping delays.
bool draw_delay(fault& drawn, fault_source& source) {
  const auto left_ms = (source.period - drawn.at).count();
  if (left_ms < 2)
    return false;
  constexpr std::array<std::int64_t, 3> scales_ms{20, 200, 2000};
  const auto scale_ms = scales_ms.at(static_cast<std::size_t>(source.between(0, 2)));
  draw_links(drawn, source);
  drawn.amount = source.between(1, std::min(scale_ms, left_ms / 2));
  drawn.lasts = std::min(drawn.lasts, std::chrono::milliseconds{left_ms - drawn.amount});
  return true;
}

bool draw_side(fault& drawn, fault_source& source, std::int64_t largest) {
  if (source.nodes.size() < 2)
    return false;
  drawn.nodes = source.choose(source.nodes, static_cast<std::size_t>(source.between(1, largest)));
  drawn.amount = source.between(0, 3) == 0 ? 0 : 1;
  return true;
}

/// Holds a message for no longer than `draw_delay` delays one.
bool draw_hold(fault& drawn, fault_source& source) {
  drawn.nodes = source.choose(source.nodes, 1);
  drawn.lasts = std::min({drawn.lasts, source.period / 2, std::chrono::milliseconds{2000}});
  return source.nodes.size() > 1 && drawn.lasts.count() > 0;
}

bool draw_one_node(fault& drawn, fault_source& source) {
  drawn.nodes = source.choose(source.unreliable, 1);
  return !drawn.nodes.empty();
}

bool draw_crash(fault& drawn, fault_source& source) {
  if (source.unreliable.size() < 2 || source.between(0, 3) != 0)
    return draw_one_node(drawn, source);
  const auto count = source.between(2, std::ssize(source.unreliable));
  drawn.nodes = source.choose(source.unreliable, static_cast<std::size_t>(count));
  return true;
}

bool draw_drift(fault& drawn, fault_source& source) {
  const bool is_slow = source.between(0, 1) == 0;
  drawn.amount = is_slow ? 10 * source.between(5, 9) : 10 * source.between(11, 20);
  return draw_one_node(drawn, source);
}

bool draw_tear(fault& drawn, fault_source& source) {
  const auto most = source.between(0, 1) == 0 ? 2 : 12;
  drawn.amount = source.between(0, most);
  return draw_one_node(drawn, source);
}

// -- Effects

using link_filter = bool (*)(const fault&, node_id from, node_id to);

bool names_node(const fault& active, node_id id) {
  return std::ranges::find(active.nodes, id) != active.nodes.end();
}

bool touches_nodes(const fault& active, node_id from, node_id to) {
  return active.nodes.empty() || names_node(active, from) || names_node(active, to);
}

bool crosses_sides(const fault& active, node_id from, node_id to) {
  return names_node(active, from) != names_node(active, to);
}

bool leaves_side(const fault& active, node_id from, node_id to) {
  return names_node(active, from) && !names_node(active, to);
}

auto on_links(link_filter is_affected, void (*change)(link_condition&, std::int64_t amount)) {
  return [=](const fault& active, conditions& all) {
    for (node_id from = 1; from <= all.size(); ++from)
      for (node_id to = 1; to <= all.size(); ++to)
        if (from != to && is_affected(active, from, to))
          change(all.link(from, to), active.amount);
  };
}

auto on_nodes(void (*change)(node_condition&, std::int64_t amount)) {
  return [=](const fault& active, conditions& all) {
    for (const auto id : active.nodes)
      change(all.node(id), active.amount);
  };
}

/// Returns the chance that at least one of two independent events happens, in percent.
unsigned either_percent(unsigned first, std::int64_t second) {
  return 100 - (100 - std::min(first, 100U)) * (100 - static_cast<unsigned>(second)) / 100;
}

void add_loss(link_condition& link, std::int64_t percent) {
  link.loss_percent = either_percent(link.loss_percent, percent);
}

void add_duplication(link_condition& link, std::int64_t percent) {
  link.duplicate_percent = either_percent(link.duplicate_percent, percent);
}

void add_delay(link_condition& link, std::int64_t delay_ms) {
  link.delay += std::chrono::milliseconds{delay_ms};
}

void add_reordering(link_condition& link, std::int64_t jitter_ms) {
  link.reorder = true;
  link.jitter += std::chrono::milliseconds{jitter_ms};
}

void cut_link(link_condition& link, std::int64_t in_flight) {
  link.cut = true;
  link.lose_arrivals = link.lose_arrivals || in_flight != 0;
}

void hold_link(link_condition& link, std::int64_t /*amount*/) {
  link.hold_arrivals = true;
}

void take_down(node_condition& node, std::int64_t /*amount*/) {
  node.down = true;
}

void pause_node(node_condition& node, std::int64_t /*amount*/) {
  node.paused = true;
}

void scale_clock(node_condition& node, std::int64_t percent) {
  node.clock_rate = std::clamp(node.clock_rate * static_cast<double>(percent) / 100, 0.1, 5.0);
}

void arm_tear(node_condition& node, std::int64_t accesses) {
  const auto count = static_cast<unsigned>(accesses);
  node.tear_after = std::min(node.tear_after.value_or(count), count);
}

auto label_with_amount(const char* format) {
  return [=](const fault& shown) { return fmt::format(fmt::runtime(format), shown.amount); };
}

} // namespace

std::vector<fault_kind> builtin_fault_kinds() {
  return {
    {.name = "loss",
     .description = "Loses AMOUNT % of the messages to and from NODES (default: all).",
     .draw = draw_percent,
     .apply = on_links(touches_nodes, add_loss),
     .check = checker_for(nodes_rule::optional, percent_amount),
     .label = label_with_amount("{} % loss")},
    {.name = "delay",
     .description = "Delays the messages to and from NODES (default: all) by AMOUNT ms.",
     .draw = draw_delay,
     .apply = on_links(touches_nodes, add_delay),
     .check = checker_for(nodes_rule::optional, delay_amount),
     .label = label_with_amount("{} ms delay")},
    {.name = "duplication",
     .description = "Duplicates AMOUNT % of the messages to and from NODES (default: all).",
     .draw = draw_percent,
     .apply = on_links(touches_nodes, add_duplication),
     .check = checker_for(nodes_rule::optional, percent_amount),
     .label = label_with_amount("{} % duplication")},
    {.name = "reordering",
     .description = "Reorders the messages to and from NODES (default: all) by up to AMOUNT ms.",
     .draw = draw_delay,
     .apply = on_links(touches_nodes, add_reordering),
     .check = checker_for(nodes_rule::optional, delay_amount),
     .label = label_with_amount("reordering by up to {} ms")},
    {.name = "partition",
     .description = "Cuts NODES off from the others. AMOUNT 1 also loses the messages in flight.",
     .draw =
       [](fault& drawn, fault_source& source) {
         return draw_side(drawn, source, std::ssize(source.nodes) / 2);
       },
     .apply = on_links(crosses_sides, cut_link),
     .check = checker_for(nodes_rule::one_side, in_flight_amount),
     .outage = true},
    {.name = "one_way_partition",
     .description = "The same, but only for the messages from NODES.",
     .draw =
       [](fault& drawn, fault_source& source) {
         return draw_side(drawn, source, std::ssize(source.nodes) - 1);
       },
     .apply = on_links(leaves_side, cut_link),
     .check = checker_for(nodes_rule::one_side, in_flight_amount),
     .outage = true},
    {.name = "crash",
     .description = "Crashes NODES, which restart with their disks when the fault ends.",
     .draw = draw_crash,
     .apply = on_nodes(take_down),
     .check = checker_for(nodes_rule::required),
     .outage = true},
    {.name = "crash_stop",
     .description = "Crashes NODES, which never restart.",
     .draw = draw_one_node,
     .apply = on_nodes(take_down),
     .check = checker_for(nodes_rule::required),
     .permanent = true},
    {.name = "pause",
     .description = "Pauses NODES while their clocks run on.",
     .draw = draw_one_node,
     .apply = on_nodes(pause_node),
     .check = checker_for(nodes_rule::required),
     .outage = true},
    {.name = "clock_drift",
     .description = "Runs the clocks of NODES at AMOUNT % of the true rate.",
     .draw = draw_drift,
     .apply = on_nodes(scale_clock),
     .check = checker_for(nodes_rule::required, rate_amount),
     .label =
       [](const fault& shown) {
         return fmt::format("clock at {}x", static_cast<double>(shown.amount) / 100);
       }},
    {.name = "torn_write",
     .description = "Crashes NODES within a disk access, after AMOUNT more, until the fault ends.",
     .draw = draw_tear,
     .apply = on_nodes(arm_tear),
     .check = checker_for(nodes_rule::required, access_amount),
     .outage = true},
    {.name = "hold",
     .description = "Holds back the messages from NODES, also those in flight, until it ends.",
     .draw = draw_hold,
     .apply = on_links(leaves_side, hold_link),
     .check = checker_for(nodes_rule::one_side),
     .outage = true},
  };
}

} // namespace detail

} // namespace troupe::lab
