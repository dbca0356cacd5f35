#include "actors/sim/chart/window.hpp"

#include "actors/sim/chart/text.hpp"

#include <algorithm>
#include <cstdint>
#include <limits>
#include <map>
#include <optional>
#include <set>
#include <tuple>

namespace troupe::sim::chart {

namespace {

// The cheapest rows are shown. Before a violation, a row's cost grows with its weight and with its
// distance from the violation or a fault. Without one, only the distance from the focus counts.
using cost = std::uint64_t;
constexpr cost never_shown = std::numeric_limits<cost>::max();

constexpr cost beyond_window = never_shown - 1;

constexpr cost milestone_weight = 1;
constexpr cost state_weight = 3;
constexpr cost loss_weight = 4;
constexpr cost message_weight = 6;
constexpr cost timer_weight = 12;
constexpr cost familiar_weight = 18;

/// Enough for the start, the effect and the end of five faults.
constexpr std::size_t kept_fault_rows = 16;

/// Besides the events that a report lists: so many notes, with a few of each wording.
constexpr std::size_t kept_notes = 8;
constexpr unsigned kept_similar_notes = 3;

constexpr std::size_t max_rows_to_cause = 16;
constexpr std::chrono::microseconds max_time_to_cause{100};

/// A run that is much longer than the window starts no further before its first kept fault, unless
/// that leaves the window half empty.
constexpr cost max_lead_in = 16;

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
    return first([&](const row& each) { return each.is(kind) && each.at >= instant; });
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
    if (next.is_fault() || next.is(event_type::operation))
      copies_.clear();
    if (!next.is_message() && !next.is(event_type::timer) && !next.is(event_type::note)) {
      since_change_.clear();
      return next.is(event_type::state) ? state_weight : milestone_weight;
    }
    const auto name =
      next.is(event_type::note) ? std::string_view{event.text} : message_name(event.text);
    const bool repeats = !since_change_.emplace(event.kind, event.from, event.to, name).second;
    const auto copies = copies_[{event.kind, event.from, event.to, event.text}]++;
    if (next.is(event_type::note))
      return repeats ? never_shown : milestone_weight;
    if (repeats || copies > 1)
      return never_shown;
    if (copies == 1)
      return familiar_weight;
    if (next.is(event_type::timer))
      return timer_weight;
    return next.is(event_type::lost) ? loss_weight : message_weight;
  }

private:
  using signature = std::tuple<event_type, node_number, node_number, std::string_view>;

  /// By name, since anything but a message, timer or note.
  std::set<signature> since_change_;
  /// By full text, since the last fault or client operation.
  std::map<signature, unsigned> copies_;
};

struct rank {
  cost weight = never_shown;
  /// Counts only the rows that can be shown. A cause has the position of its effect.
  cost position = 0;
};

/// Returns the node that handles a message or timer.
std::optional<node_number> receiver_of(const row& cause) {
  if (cause.is(event_type::delivered))
    return cause.event->to;
  return cause.is(event_type::timer) ? std::optional{cause.event->from} : std::nullopt;
}

std::vector<rank> rank_rows(const std::vector<row>& rows) {
  std::vector<rank> ranks(rows.size());
  novelty seen;
  cost position = 0;
  for (std::size_t i = 0; i < rows.size(); ++i) {
    const auto weight = seen.weigh(rows[i]);
    position += weight == never_shown ? 0 : 1;
    ranks[i] = {weight, position};
    if (weight > state_weight || rows[i].is_fault())
      continue;
    // The messages and timers that the node has just received may have caused this row.
    for (auto j = i - std::min(i, max_rows_to_cause); j < i; ++j) {
      if (receiver_of(rows[j]) == rows[i].event->from && !rows[j].event->background
          && rows[i].at - rows[j].at <= max_time_to_cause)
        ranks[j] = {std::min(ranks[j].weight, weight), position};
    }
  }
  return ranks;
}

/// Keeps the rows that explain a violation, however long before it they are.
void keep_milestones(const std::vector<row>& rows, std::size_t focus, std::vector<cost>& costs) {
  std::size_t reported = 0;
  std::size_t notes = 0;
  std::map<std::string, unsigned> similar;
  for (auto i = rows.size(); i-- > 0 && notes < kept_notes;) {
    const auto& each = rows[i];
    const bool is_note = each.is(event_type::note);
    const bool is_milestone =
      is_note || (each.ends ? each.is(event_type::operation) : each.is_fault());
    if (!is_milestone || each.event->background || each.at > rows[focus].at)
      continue;
    auto wording = each.event->text;
    std::erase_if(wording, [](char c) { return c >= '0' && c <= '9'; });
    const bool is_distinct = is_note && ++similar[wording] <= kept_similar_notes;
    if (++reported <= timeline::reported_events) {
      costs[i] = 0;
    } else if (is_distinct) {
      costs[i] = milestone_weight;
      ++notes;
    }
  }
}

std::vector<cost> costs_of(const std::vector<row>& rows, std::size_t focus) {
  const auto ranks = rank_rows(rows);
  const bool violated = rows[focus].is(event_type::violation);
  std::vector<std::size_t> faults;
  for (auto i = focus; violated && i-- > 0 && faults.size() < kept_fault_rows;) {
    if (rows[i].is_fault() && !rows[i].event->background)
      faults.push_back(i);
  }
  cost start = 0;
  if (const auto end = ranks[focus].position; !faults.empty() && end > window::max_lines * 3 / 2) {
    const auto first_fault = ranks[faults.back()].position;
    start = std::min(first_fault - std::min(first_fault, max_lead_in), end - window::max_lines / 2);
  }
  std::vector<cost> costs(rows.size(), never_shown);
  for (std::size_t i = 0; i < rows.size(); ++i) {
    if (ranks[i].weight == never_shown)
      continue;
    const auto distance_to = [&](std::size_t other) {
      const auto [low, high] = std::minmax(ranks[i].position, ranks[other].position);
      return high - low + 1;
    };
    if (!violated) {
      costs[i] = distance_to(focus) * (i < focus ? 8 : 1);
    } else if (i > focus || ranks[i].position < start) {
      costs[i] = beyond_window;
    } else {
      auto distance = distance_to(focus);
      for (const auto fault : faults)
        distance = std::min(distance, 4 + 3 * distance_to(fault));
      costs[i] = distance * distance * ranks[i].weight;
    }
  }
  for (const auto fault : faults)
    costs[fault] = 0;
  if (violated)
    keep_milestones(rows, focus, costs);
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
  std::erase_if(limits, [](cost each) { return each >= beyond_window; });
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
