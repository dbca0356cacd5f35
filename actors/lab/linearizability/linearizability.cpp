#include "actors/lab/linearizability/order_search.hpp"

#include <algorithm>
#include <span>
#include <string_view>
#include <troupe/lab/linearizability.hpp>

namespace troupe::lab {

register_model::output register_model::apply(const input& call) {
  if (call.kind == input::type::read)
    return value;
  if (call.kind == input::type::compare_and_swap && value != call.expected)
    return failed;
  value = call.value;
  return ok;
}

std::string to_string(const register_model::input& x) {
  if (x.kind == register_model::input::type::read)
    return "read";
  if (x.kind == register_model::input::type::write)
    return "write(" + std::to_string(x.value) + ")";
  return "compare_and_swap(" + std::to_string(x.expected) + ", " + std::to_string(x.value) + ")";
}

std::string to_string(const register_model::output& x) {
  if (!x.status_)
    return std::to_string(x.value_);
  return x.status_ == register_model::ok ? "ok" : "failed";
}

lock_model::output lock_model::apply(const input& call) {
  if (call.acquires && !holder)
    holder = call.owner;
  if (holder != call.owner)
    return false;
  if (!call.acquires)
    holder.reset();
  return true;
}

std::string to_string(const lock_model::input& x) {
  return (x.acquires ? "acquire(" : "release(") + std::to_string(x.owner) + ")";
}

namespace detail {

namespace {

/// The most outputs, and operations under one heading, that an explanation shows.
constexpr std::size_t max_listed = 4;

search_problem problem_of(const history& recorded, const std::type_info& type,
                          erased_model& model) {
  search_problem problem{recorded, model};
  for (std::size_t index = 0; index < recorded.size(); ++index) {
    const auto& call = recorded[index];
    if (call.model == nullptr || *call.model != type)
      continue;
    if (call.output.has_value()) {
      problem.completed.push_back(index);
      continue;
    }
    const auto group = std::ranges::find_if(problem.unknown, [&](const auto& members) {
      return model.is_same_input(recorded[members.front()].input, call.input);
    });
    if (group == problem.unknown.end())
      problem.unknown.push_back({index});
    else
      group->push_back(index);
  }
  return problem;
}

std::string with_client(const operation& call) {
  const auto client =
    call.client_name.empty() ? "node " + std::to_string(call.client) : call.client_name;
  return client + ": " + call.text;
}

/// Lists the last few of `indices`.
std::string list_operations(const history& recorded, std::string_view heading,
                            std::span<const std::size_t> indices) {
  if (indices.empty())
    return {};
  auto text = "\n" + std::string{heading};
  if (indices.size() > max_listed) {
    text +=
      " (the last " + std::to_string(max_listed) + " of " + std::to_string(indices.size()) + ")";
    indices = indices.last(max_listed);
  }
  text += ":";
  for (const auto index : indices)
    text += "\n  " + with_client(recorded[index]);
  return text;
}

std::string list_neighbors(const search_problem& problem, std::size_t stuck) {
  const auto& recorded = problem.recorded;
  std::vector<std::size_t> before;
  std::vector<std::size_t> concurrent;
  std::vector<std::size_t> unknown;
  for (const auto index : problem.completed) {
    if (recorded[index].completed < recorded[stuck].invoked)
      before.push_back(index);
    else if (index != stuck && recorded[index].invoked < recorded[stuck].completed)
      concurrent.push_back(index);
  }
  for (const auto& group : problem.unknown)
    for (const auto index : group)
      if (recorded[index].invoked < recorded[stuck].completed)
        unknown.push_back(index);
  std::ranges::sort(before, {}, [&](std::size_t index) { return recorded[index].completed; });
  std::ranges::sort(unknown);
  return list_operations(recorded, "Completed before it began", before)
         + list_operations(recorded, "Concurrent with it", concurrent)
         + list_operations(recorded, "Of unknown outcome, so possibly in effect", unknown);
}

/// Says which outputs the stuck operation could have had. Each takes a search of its own, because
/// an output from an early position may contradict an operation that then follows it.
std::string describe_allowed(const search_problem& problem, const order_search& failed,
                             search_strategy strategy, std::uint64_t steps) {
  const auto stuck = failed.stuck_at();
  std::vector<std::string> allowed;
  bool is_complete = true;
  for (const auto& output : failed.outputs_of(stuck)) {
    const auto verdict = order_search{problem, steps, {{stuck, output}}}.run(strategy);
    if (verdict == search_verdict::impossible)
      continue;
    is_complete = verdict == search_verdict::found && allowed.size() < max_listed;
    if (!is_complete)
      break;
    allowed.push_back(output);
  }
  if (allowed.empty())
    return {};
  std::string text = is_complete ? " The model allows only " : " The model allows, for example, ";
  for (std::size_t i = 0; i < allowed.size(); ++i)
    text += (i == 0 ? "" : i + 1 == allowed.size() ? " or " : ", ") + allowed[i];
  return text + " there.";
}

} // namespace

std::optional<history_violation> check_erased(const history& recorded, const std::type_info& type,
                                              erased_model& model, std::uint64_t max_steps) {
  const auto problem = problem_of(recorded, type, model);
  std::size_t stuck = 0;
  for (const auto strategy :
       {search_strategy::depth_first, search_strategy::fewest_unknown_first}) {
    // Without unknown operations the strategies are the same, and the first gets all steps.
    auto steps = problem.unknown.empty() ? max_steps : max_steps / 2;
    order_search search{problem, steps};
    const auto verdict = search.run(strategy);
    if (verdict == search_verdict::found)
      return std::nullopt;
    stuck = search.stuck_at();
    if (verdict == search_verdict::impossible)
      return history_violation{
        "\"" + with_client(recorded[stuck]) + "\" fits no order of the operations."
          + describe_allowed(problem, search, strategy, max_steps) + list_neighbors(problem, stuck),
        stuck};
    if (problem.unknown.empty())
      break;
  }
  return history_violation{
    "Could not decide within " + std::to_string(max_steps)
      + " steps whether the history is linearizable. No order so far gets past \""
      + with_client(recorded[stuck])
      + "\".\nRecord fewer concurrent operations and cancel those that certainly failed, or give "
        "check_linearizability more steps.",
    stuck, true};
}

} // namespace detail

} // namespace troupe::lab
