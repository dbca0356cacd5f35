#include "actors/lab/linearizability/order_search.hpp"

#include <algorithm>
#include <any>
#include <set>
#include <utility>

namespace troupe::lab::detail {

namespace {

/// The steps that a stored configuration costs. A step pays for about 16 bytes.
constexpr std::uint64_t steps_per_visit = 16;

} // namespace

order_search::order_search(const search_problem& problem, std::uint64_t& steps,
                           std::optional<alternative_output> alternative)
    : problem_{problem}, steps_{steps}, alternative_{std::move(alternative)} {}

search_verdict order_search::run(search_strategy strategy) {
  if (advance_to({}, 0, &used_sets_.emplace_back()))
    return search_verdict::found;
  while (!pending_.empty()) {
    if (steps_ == 0)
      return search_verdict::out_of_steps;
    const auto current = pending_.front();
    pending_.pop_front();
    const auto choices = current.placed->first.open.size();
    if (current.next == choices) {
      place_unknown(current);
      continue;
    }
    auto rest = current;
    if (++rest.next == choices && strategy == search_strategy::fewest_unknown_first)
      pending_.push_back(rest);
    else
      pending_.push_front(rest);
    if (place_completed(current))
      return search_verdict::found;
  }
  return search_verdict::impossible;
}

std::vector<std::string> order_search::outputs_of(std::size_t operation) const {
  std::set<std::size_t> states;
  for (const auto& [placed, by_state] : visits_)
    if (std::ranges::binary_search(placed.open, operation))
      for (const auto& entry : by_state)
        states.insert(entry.first);
  std::set<std::string> seen;
  std::vector<std::string> outputs;
  for (const auto state : states)
    if (auto text = problem_.model.describe_output(state, problem_.recorded[operation].input);
        seen.insert(text).second)
      outputs.push_back(std::move(text));
  return outputs;
}

void order_search::admit(frontier& placed) const {
  const auto& recorded = problem_.recorded;
  auto deadline =
    placed.open.empty() ? operation::never : recorded[first_to_complete(placed)].completed;
  for (; placed.admitted < problem_.completed.size(); ++placed.admitted) {
    const auto index = problem_.completed[placed.admitted];
    if (recorded[index].invoked > deadline)
      break;
    placed.open.push_back(index);
    deadline = std::min(deadline, recorded[index].completed);
  }
}

std::size_t order_search::first_to_complete(const frontier& placed) const {
  return std::ranges::min(placed.open, {},
                          [&](std::size_t index) { return problem_.recorded[index].completed; });
}

bool order_search::advance_to(frontier placed, std::size_t state, const used_groups* used) {
  const auto& recorded = problem_.recorded;
  admit(placed);
  if (placed.open.empty())
    return true;
  const auto due = first_to_complete(placed);
  if (alternative_ && recorded[due].completed > recorded[alternative_->operation].completed)
    return true;
  if (!stuck_at_ || recorded[due].completed > recorded[*stuck_at_].completed)
    stuck_at_ = due;
  spend(placed.open.size() / 2);
  const auto entry = visits_.try_emplace(std::move(placed)).first;
  if (!is_covered(entry, state, *used))
    visit({entry, state, used});
  return false;
}

bool order_search::place_completed(const configuration& from) {
  spend(1);
  const auto index = from.placed->first.open[from.next];
  const auto& candidate = problem_.recorded[index];
  auto& model = problem_.model;
  std::optional<std::size_t> state;
  if (!alternative_ || alternative_->operation != index)
    state = model.apply(from.state, candidate.input, candidate.output);
  else if (model.describe_output(from.state, candidate.input) == alternative_->output)
    state = model.apply(from.state, candidate.input, {});
  if (!state)
    return false;
  auto placed = from.placed->first;
  std::erase(placed.open, index);
  return advance_to(std::move(placed), *state, from.used);
}

// All successors are visited before any is extended. Then one that overwrites the effect of another
// unknown operation is covered, and n unknown writes give n configurations, not 2^n.
void order_search::place_unknown(const configuration& from) {
  const auto deadline = problem_.recorded[first_to_complete(from.placed->first)].completed;
  used_groups used;
  for (std::size_t group = 0; group < problem_.unknown.size(); ++group) {
    const auto& members = problem_.unknown[group];
    if (problem_.recorded[members.front()].invoked > deadline)
      break;
    spend(1);
    const auto taken = std::ranges::equal_range(*from.used, group);
    if (taken.size() == members.size())
      continue;
    const auto& candidate = problem_.recorded[members[taken.size()]];
    if (candidate.invoked > deadline)
      continue;
    const auto state = *problem_.model.apply(from.state, candidate.input, {});
    if (state == from.state)
      continue;
    used = *from.used;
    used.insert(used.begin() + (taken.end() - from.used->begin()), group);
    if (is_covered(from.placed, state, used))
      continue;
    spend(used.size() / 2);
    visit({from.placed, state, &used_sets_.emplace_back(used)});
  }
}

// An unknown operation need never take effect. So a visit that had used only some of `used` can
// continue in every way that this one can.
bool order_search::is_covered(visit_table::iterator placed, std::size_t state,
                              const used_groups& used) {
  const auto earlier = placed->second.find(state);
  return earlier != placed->second.end()
         && std::ranges::any_of(earlier->second, [&](const used_groups* other) {
              spend(1 + used.size() / 64);
              return std::ranges::includes(used, *other);
            });
}

void order_search::visit(const configuration& reached) {
  spend(steps_per_visit);
  reached.placed->second[reached.state].push_back(reached.used);
  pending_.push_front(reached);
}

void order_search::spend(std::uint64_t steps) {
  steps_ -= std::min(steps, steps_);
}

} // namespace troupe::lab::detail
