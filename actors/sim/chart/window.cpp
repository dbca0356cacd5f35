#include "actors/sim/chart/window.hpp"

#include "actors/sim/chart/text.hpp"

#include <algorithm>
#include <cstdint>
#include <limits>
#include <map>
#include <set>
#include <tuple>

namespace troupe::sim::chart {

namespace {

// A row's cost is its weight times its distance from the focus. The cheapest rows are shown.
using cost = std::uint64_t;
constexpr cost never_shown = std::numeric_limits<cost>::max();

constexpr cost milestone_weight = 1;
constexpr cost state_weight = 3;
constexpr cost message_weight = 6;
constexpr cost timer_weight = 12;
constexpr cost familiar_weight = 18;

/// Enough for the start, the effect and the end of five faults.
constexpr std::size_t kept_fault_rows = 16;

/// Folding fewer rows saves no space.
constexpr std::size_t shortest_fold = 2;

std::size_t find_focus(const std::vector<row>& rows) {
  const auto first = [&](auto matches) {
    return static_cast<std::size_t>(
      std::ranges::find_if(
        rows, [&](const row& each) { return !each.event->background && matches(each); })
      - rows.begin());
  };
  const auto after_start = [&](event_type kind) {
    return first([&](const row& each) { return each.is(kind) && each.at > sim_time{0}; });
  };
  for (const auto index :
       {first([](const row& each) { return each.is(event_type::violation); }),
        first([](const row& each) { return each.is_fault() && !each.is(event_type::healed); }),
        after_start(event_type::note), after_start(event_type::state)}) {
    if (index < rows.size())
      return index;
  }
  return 0;
}

/// Weighs rows by what they add to those before them.
class novelty {
public:
  cost weigh(const row& next) {
    const auto& event = *next.event;
    if (event.background)
      return never_shown;
    if (next.is_fault())
      since_fault_.clear();
    if (!next.is_message() && !next.is(event_type::timer) && !next.is(event_type::note)) {
      since_change_.clear();
      return next.is(event_type::state) ? state_weight : milestone_weight;
    }
    const auto name =
      next.is(event_type::note) ? std::string_view{event.text} : message_name(event.text);
    const bool repeats = !since_change_.emplace(event.kind, event.from, event.to, name).second;
    const auto copies = since_fault_[{event.kind, event.from, event.to, event.text}]++;
    if (next.is(event_type::note))
      return repeats ? never_shown : milestone_weight;
    if (repeats || copies > 1)
      return never_shown;
    if (copies == 1)
      return familiar_weight;
    return next.is(event_type::timer) ? timer_weight : message_weight;
  }

private:
  using signature = std::tuple<event_type, node_number, node_number, std::string_view>;

  std::set<signature> since_change_;
  std::map<signature, unsigned> since_fault_;
};

struct rank {
  cost weight = never_shown;
  /// Counts only the rows that can be shown, and a cause together with its effects.
  cost position = 0;
};

/// Returns the node on which the row runs a handler, or 0.
node_number handler_of(const row& cause) {
  if (cause.is(event_type::delivered))
    return cause.event->to;
  return cause.is(event_type::timer) ? cause.event->from : 0;
}

std::vector<rank> rank_rows(const std::vector<row>& rows) {
  std::vector<rank> ranks(rows.size());
  novelty seen;
  cost position = 0;
  auto cause = rows.size();
  for (std::size_t i = 0; i < rows.size(); ++i) {
    const auto& next = rows[i];
    const auto weight = seen.weigh(next);
    const bool is_effect = cause < i && weight <= state_weight && rows[cause].at == next.at
                           && handler_of(rows[cause]) == next.event->from;
    if (weight != never_shown && !(is_effect && ranks[cause].weight <= state_weight))
      ++position;
    ranks[i] = {weight, position};
    if (is_effect && !rows[cause].event->background)
      ranks[cause] = {state_weight, position};
    if (handler_of(next) != 0)
      cause = i;
  }
  return ranks;
}

std::vector<cost> costs_of(const std::vector<row>& rows, std::size_t focus) {
  const auto ranks = rank_rows(rows);
  const bool violated = rows[focus].is(event_type::violation);
  std::vector<std::size_t> faults;
  for (auto i = focus; violated && i-- > 0 && faults.size() < kept_fault_rows;) {
    if (rows[i].is_fault() && !rows[i].event->background)
      faults.push_back(i);
  }
  std::vector<cost> costs(rows.size(), never_shown);
  for (std::size_t i = 0; i < rows.size(); ++i) {
    if (ranks[i].weight == never_shown)
      continue;
    const auto distance_to = [&](std::size_t other) {
      const auto [low, high] = std::minmax(ranks[i].position, ranks[other].position);
      return high - low;
    };
    // A violation is explained by what precedes it, and a fault by what follows it.
    auto distance = distance_to(focus) * ((i > focus) == violated ? 8 : 1);
    for (const auto fault : faults)
      distance = std::min(distance, 8 + 3 * distance_to(fault));
    // Only the way to a violation is thinned out by weight.
    costs[i] = (distance + 1) * (violated && i < focus ? ranks[i].weight : message_weight);
  }
  for (const auto fault : faults)
    costs[fault] = 0;
  costs[focus] = 0;
  return costs;
}

/// Returns the window of the rows that cost at most `limit`, and sets `lines` to its length.
window window_within(const std::vector<row>& rows, const std::vector<cost>& costs, cost limit,
                     std::size_t& lines) {
  window result;
  const auto affordable = [&](cost each) { return each <= limit; };
  result.rows = {static_cast<std::size_t>(std::ranges::find_if(costs, affordable) - costs.begin()),
                 static_cast<std::size_t>(
                   costs.rend() - std::find_if(costs.rbegin(), costs.rend(), affordable))};
  lines = 0;
  row_range stretch;
  std::size_t hidden = 0;
  const auto close_stretch = [&] {
    if (hidden >= shortest_fold)
      result.folds.push_back(stretch);
    if (stretch.begin >= result.rows.begin && stretch.begin < result.rows.end)
      lines += hidden >= shortest_fold ? 1 : hidden;
    hidden = 0;
  };
  for (std::size_t i = 0; i < rows.size(); ++i) {
    const bool inside = i >= result.rows.begin && i < result.rows.end;
    if (inside ? costs[i] <= limit : costs[i] != never_shown) {
      close_stretch();
      lines += inside ? 1 : 0;
    } else if (!rows[i].event->background) {
      stretch = {hidden++ == 0 ? i : stretch.begin, i + 1};
    }
  }
  close_stretch();
  return result;
}

} // namespace

window choose_window(const sequence& run) {
  if (run.rows.empty())
    return {};
  const auto focus = find_focus(run.rows);
  const auto costs = costs_of(run.rows, focus);
  auto limits = costs;
  std::erase(limits, never_shown);
  std::ranges::sort(limits);
  limits.resize(std::min(limits.size(), window::max_lines));
  std::size_t lines = 0;
  auto result = window_within(run.rows, costs, limits.back(), lines);
  while (lines > window::max_lines && limits.back() > 0) {
    limits.erase(std::ranges::lower_bound(limits, limits.back()), limits.end());
    result = window_within(run.rows, costs, limits.back(), lines);
  }
  result.focus = focus;
  return result;
}

} // namespace troupe::sim::chart
