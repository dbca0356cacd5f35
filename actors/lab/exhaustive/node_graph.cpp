#include "actors/lab/exhaustive/node_graph.hpp"

#include <array>
#include <fmt/format.h>
#include <random>
#include <ranges>

namespace troupe::lab::detail {

node_graph::node_graph(stepping_stage& shared) : shared_{shared} {
  for (node_id id = 1; id <= shared.experiment.size(); ++id) {
    states_.push_back({.node = id});
    slots_.push_back({.type = shared.experiment.at(id).type->state});
  }
}

std::span<const node_graph::transition> node_graph::follow(std::uint32_t from, step_kind kind,
                                                           std::uint32_t argument) {
  const auto [number, is_new] =
    inputs_.insert(std::array{from, static_cast<std::uint32_t>(kind), argument});
  if (!is_new)
    return transitions_[number];
  auto& result = transitions_.emplace_back();
  const auto source = states_[from];
  std::vector<int> random;
  do {
    const auto node = replay(source.node, source.origin);
    auto effects = apply(*node, {.kind = kind, .argument = argument, .random = random});
    const auto key = effects.error.empty() ? key_of(*node) : state_key{};
    auto to = static_cast<std::uint32_t>(states_.size());
    if (!key.second.empty())
      to = merged_.try_emplace(key, to).first->second;
    if (to == states_.size())
      states_.push_back({source.node, static_cast<std::uint32_t>(node->timers().size()),
                         node->is_up(), !effects.error.empty(), !key.second.empty(), key.first});
    result.push_back({from, kind, argument, to, number_messages(effects.sent),
                      std::move(effects.random), std::move(effects.operations),
                      std::move(effects.operations_text)});
    random = std::move(effects.next_random);
  } while (!random.empty());
  for (const auto& each : result) {
    auto& target = states_[each.to];
    (target.origin == nullptr ? target.origin : target.other_origin) = &each;
  }
  return result;
}

std::span<const world::slot> node_graph::slots(std::span<const std::uint32_t> states) {
  constexpr std::size_t max_live_nodes = 20'000;
  if (live_.size() > max_live_nodes)
    live_.clear();
  for (const auto number : states) {
    const auto& state = states_[number];
    auto& slot = slots_[state.node - 1];
    slot.state = state.copy;
    if (state.copy != nullptr || !state.is_up)
      continue;
    auto& node = live_[number];
    if (!node)
      node = replay(state.node, state.origin);
    slot.state = node->runtime().state();
  }
  return slots_;
}

void node_graph::check_merges(const std::function<void()>& poll) {
  for (const auto& each : transitions_ | std::views::join) {
    const auto& source = states_[each.from];
    if (source.other_origin == nullptr || !source.is_up || each.kind == step_kind::crash)
      continue;
    poll();
    check_step(*replay(source.node, source.other_origin), each);
  }
  if (!shared_.experiment.interners.empty())
    check_paths(poll);
}

// A hidden counter may show only after several merged steps. The paths follow the transitions of
// one node, and may repeat a cycle more often than the bounds let it happen in a run.
void node_graph::check_paths(const std::function<void()>& poll) {
  constexpr int steps_per_node = 20'000;
  constexpr int max_path_steps = 100;
  std::vector<std::vector<const transition*>> choices(states_.size());
  for (const auto& each : transitions_ | std::views::join)
    choices[each.from].push_back(&each);
  // NOLINTNEXTLINE(bugprone-random-generator-seed): the verdict must be repeatable.
  std::mt19937_64 random{1};
  for (node_id id = 1; id <= shared_.experiment.size(); ++id)
    for (int steps = 0;
         steps < std::min<std::int64_t>(steps_per_node, max_path_steps * std::ssize(transitions_))
         && !choices[id - 1].empty();) {
      poll();
      stepped_node node{shared_, id};
      for (std::uint32_t at = id - 1, left = max_path_steps; left > 0 && !choices[at].empty();
           --left, ++steps) {
        const auto* step = choices[at][random() % choices[at].size()];
        // A crash erases what is hidden, so it is drawn less often.
        if (step->kind == step_kind::crash)
          step = choices[at][random() % choices[at].size()];
        check_step(node, *step);
        at = step->to;
      }
    }
}

void node_graph::check_step(stepped_node& node, const transition& step) {
  const auto effects = apply(node, step);
  const auto key = key_of(node);
  const auto known = merged_.find(key);
  const auto& target = states_[step.to];
  const bool is_same = key.second.empty() ? !target.can_merge && key.first == target.copy
                                              && node.timers().size() == target.timers
                                          : known != merged_.end() && known->second == step.to;
  if (is_same && effects.error.empty() && number_messages(effects.sent) == step.sent
      && effects.operations.size() == step.operations.size()
      && effects.operations_text == step.operations_text)
    return;
  const auto source = states_[step.from];
  throw incomplete_search{
    fmt::format("{} behaves differently in equal states ({}); move what its lambdas remember "
                "into the state, compare every field, or remove merge_equal_states",
                shared_.experiment.at(source.node).name,
                replay(source.node, source.origin)->runtime().describe_state())};
}

std::unique_ptr<stepped_node> node_graph::replay(node_id id, const transition* last) {
  std::vector<const transition*> path;
  for (; last != nullptr; last = states_[last->from].origin)
    path.push_back(last);
  auto node = std::make_unique<stepped_node>(shared_, id);
  for (const auto* step : path | std::views::reverse)
    if (const auto effects = apply(*node, *step);
        !effects.error.empty() || number_messages(effects.sent) != step->sent)
      throw incomplete_search{
        fmt::format("{} is not deterministic: the same inputs had other effects; use no wall "
                    "clock, threads, shared data or actor handles in messages",
                    shared_.experiment.at(id).name)};
  return node;
}

step_effects node_graph::apply(stepped_node& node, const transition& step) {
  const auto* incoming = step.kind == step_kind::receive ? &messages_[step.argument] : nullptr;
  return node.step(step.kind, step.argument, incoming, step.random);
}

std::vector<std::uint32_t> node_graph::number_messages(const std::vector<packet>& sent) {
  std::vector<std::uint32_t> result;
  for (const auto& each : sent) {
    const auto [entry, is_new] =
      message_numbers_.try_emplace({each.from, each.to, each.kind, each.request,
                                    std::string{each.payload.begin(), each.payload.end()}},
                                   static_cast<std::uint32_t>(messages_.size()));
    if (is_new)
      messages_.push_back(each);
    result.push_back(entry->second);
  }
  return result;
}

node_graph::state_key node_graph::key_of(stepped_node& node) {
  const auto* state = node.runtime().state();
  if (state == nullptr)
    return {nullptr, node.fingerprint()};
  auto& interners = shared_.experiment.interners;
  const auto& declared = shared_.experiment.at(node.runtime().settings().id);
  const auto intern = interners.find(*declared.type->state);
  if (intern == interners.end())
    return {};
  const auto* copy = intern->second(state);
  if (const auto fields = node.runtime().describe_state();
      fields != declared.type->describe_state(copy))
    throw incomplete_search{
      fmt::format("{} has states that differ, but are equal by their operator< (one is {}); "
                  "compare every field, or remove merge_equal_states",
                  declared.name, fields)};
  return {copy, node.fingerprint()};
}

} // namespace troupe::lab::detail
