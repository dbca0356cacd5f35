#include <algorithm>
#include <deque>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <random>
#include <troupe/lab/linearizability.hpp>

namespace troupe::lab {
namespace {

using testing::HasSubstr;
using reg = register_model;

/// Builds a history in the order of the calls, as a run does.
template <class Model>
struct recorder {
  std::size_t invoke(const typename Model::input& input, node_id client = 1) {
    recorded.push_back({.client = client,
                        .model = &typeid(Model),
                        .input = input,
                        .invoked = ++position,
                        .text = detail::describe(input)});
    return recorded.size() - 1;
  }

  void complete(std::size_t index, const typename Model::output& output) {
    recorded[index].output = output;
    recorded[index].completed = ++position;
    recorded[index].text += " -> " + detail::describe(output);
  }

  std::size_t call(const typename Model::input& input, const typename Model::output& output,
                   node_id client = 1) {
    const auto index = invoke(input, client);
    complete(index, output);
    return index;
  }

  /// Returns "ok", "undecided", or the text of the operation that cannot be placed.
  std::string verdict(std::uint64_t max_steps = 1'000'000) const {
    const auto found = check_linearizability(recorded, Model{}, max_steps);
    if (!found)
      return "ok";
    return found->undecided ? "undecided" : recorded.at(found->operation).text;
  }

  std::string explanation() const {
    return check_linearizability(recorded, Model{}).value().explanation;
  }

  history recorded;
  std::uint64_t position = 0;
};

/// A positive input is enqueued and returned. The input 0 dequeues, and returns 0 if empty.
struct queue_model {
  using input = int;
  using output = int;

  output apply(const input& item) {
    if (item != 0)
      return items.emplace_back(item);
    if (items.empty())
      return 0;
    const int first = items.front();
    items.pop_front();
    return first;
  }

  auto operator<=>(const queue_model&) const = default;

  std::deque<int> items;
};

struct model_without_order {
  using input = int;
  using output = int;
  output apply(const input&);
};

static_assert(sequential_model<queue_model> && !sequential_model<model_without_order>
              && !sequential_model<int>);

TEST(linearizability, a_read_during_a_write_returns_the_old_or_the_new_value) {
  for (const int seen : {0, 1, 2}) {
    recorder<reg> run;
    const auto write = run.invoke(reg::write(1));
    run.call(reg::read(), seen);
    run.complete(write, reg::ok);
    EXPECT_EQ(run.verdict(), seen < 2 ? "ok" : "read -> 2");
  }
}

TEST(linearizability, explains_reads_that_go_back_in_time) {
  recorder<reg> run;
  run.invoke(reg::compare_and_swap(7, 8), 4);
  run.call(reg::write(1), reg::ok);
  const auto write = run.invoke(reg::write(2));
  run.call(reg::read(), 2, 2);
  run.recorded[run.call(reg::read(), 1, 3)].client_name = "reader";
  run.complete(write, reg::ok);
  run.call(reg::read(), 9);
  EXPECT_EQ(
    run.explanation(),
    "\"reader: read -> 1\" fits no order of the operations. The model allows only 2 there.\n"
    "Completed before it began:\n"
    "  node 1: write(1) -> ok\n"
    "  node 2: read -> 2\n"
    "Concurrent with it:\n"
    "  node 1: write(2) -> ok\n"
    "Of unknown outcome, so possibly in effect:\n"
    "  node 4: compare_and_swap(7, 8)");
}

TEST(linearizability, lists_the_outputs_from_every_possible_position) {
  recorder<reg> run;
  const auto read = run.invoke(reg::read());
  run.call(reg::write(1), reg::ok);
  run.call(reg::write(2), reg::ok);
  run.complete(read, 9);
  EXPECT_THAT(run.explanation(), HasSubstr("allows only 0, 1 or 2 there"));
}

TEST(linearizability, does_not_list_an_output_that_contradicts_an_earlier_response) {
  recorder<queue_model> run;
  run.call(1, 1);
  const auto dequeue = run.invoke(0);
  run.call(0, 1);
  run.complete(dequeue, 9);
  EXPECT_THAT(run.explanation(), HasSubstr("allows only 0 there"));
}

TEST(linearizability, only_one_of_two_equal_swaps_succeeds) {
  for (const auto second : {reg::failed, reg::ok}) {
    recorder<reg> run;
    const auto swap = run.invoke(reg::compare_and_swap(0, 1));
    run.call(reg::compare_and_swap(0, 2), reg::ok);
    run.complete(swap, second);
    EXPECT_EQ(run.verdict(), second == reg::failed ? "ok" : "compare_and_swap(0, 1) -> ok");
  }
}

TEST(linearizability, an_unknown_operation_takes_effect_late_or_never_but_only_once) {
  recorder<reg> run;
  run.invoke(reg::write(1));
  run.call(reg::write(2), reg::ok);
  run.call(reg::read(), 2);
  EXPECT_EQ(run.verdict(), "ok");
  run.call(reg::read(), 1);
  run.call(reg::write(3), reg::ok);
  EXPECT_EQ(run.verdict(), "ok");
  run.call(reg::read(), 1);
  run.invoke(reg::write(1));
  EXPECT_EQ(run.verdict(), "read -> 1");
}

TEST(linearizability, starts_from_the_given_state_and_ignores_other_models) {
  recorder<reg> run;
  run.call(reg::read(), 5);
  EXPECT_FALSE(check_linearizability(run.recorded, reg{.value = 5}));
  EXPECT_TRUE(check_linearizability(run.recorded, reg{}));
  EXPECT_FALSE(check_linearizability(run.recorded, lock_model{}));
}

TEST(linearizability, a_lock_passes_on_only_after_its_owner_may_have_released_it) {
  for (const node_id releaser : {1U, 3U}) {
    recorder<lock_model> run;
    run.call(lock_model::acquire(1), true);
    run.call(lock_model::acquire(1), true);
    run.call(lock_model::acquire(2), false);
    run.call(lock_model::release(2), false);
    run.invoke(lock_model::release(releaser));
    run.call(lock_model::acquire(2), true);
    EXPECT_EQ(run.verdict(), releaser == 1 ? "ok" : "acquire(2) -> true");
  }
}

TEST(linearizability, a_queue_reorders_only_concurrent_items) {
  recorder<queue_model> run;
  const auto first = run.invoke(1);
  run.call(2, 2);
  run.complete(first, 1);
  run.call(3, 3);
  run.call(0, 2);
  EXPECT_EQ(run.verdict(), "ok");
  run.call(0, 3);
  EXPECT_EQ(run.verdict(), "0 -> 3");
}

TEST(linearizability, decides_a_long_history_with_an_operation_that_spans_it) {
  recorder<reg> run;
  const auto slow = run.invoke(reg::read());
  for (int i = 1; i <= 50'000; ++i)
    run.call(reg::write(i % 3), reg::ok);
  run.call(reg::write(7), reg::ok);
  run.complete(slow, 7);
  EXPECT_EQ(run.verdict(20'000'000), "ok");
}

TEST(linearizability, finds_a_stale_read_among_many_unknown_operations) {
  recorder<reg> run;
  for (int i = 1; i <= 40; ++i) {
    run.invoke(reg::write(100 + i));
    run.invoke(reg::write(99));
    run.invoke(reg::read());
    run.call(reg::write(i), reg::ok);
  }
  run.call(reg::read(), 103);
  EXPECT_EQ(run.verdict(), "ok");
  run.call(reg::read(), 40);
  EXPECT_EQ(run.verdict(), "read -> 40");
  EXPECT_THAT(run.explanation(), HasSubstr("allows, for example, "));
  EXPECT_THAT(run.explanation(), HasSubstr("Completed before it began (the last 4 of 41)"));
}

// Depth first, each round is passed with its unknown write and later again without: 2^20 ways.
TEST(linearizability, finds_a_violation_after_many_unknown_operations_that_were_not_needed) {
  recorder<reg> run;
  for (int i = 1; i <= 20; ++i) {
    run.invoke(reg::write(i));
    const auto write = run.invoke(reg::write(i));
    run.call(reg::write(0), reg::ok);
    run.complete(write, reg::ok);
    run.call(reg::read(), i);
  }
  run.call(reg::read(), -1);
  EXPECT_EQ(run.verdict(), "read -> -1");
}

TEST(linearizability, an_exhausted_budget_is_not_a_pass) {
  recorder<queue_model> run;
  for (int item = 1; item <= 20; ++item)
    run.invoke(item);
  run.call(0, 99);
  const auto found = check_linearizability(run.recorded, queue_model{}, 10'000);
  ASSERT_TRUE(found);
  EXPECT_TRUE(found->undecided);
  EXPECT_THAT(found->explanation, HasSubstr("Could not decide within 10000 steps"));
  EXPECT_EQ(found->operation, 20U);
}

/// The definition, without any shortcut: some order places all that completed by `until`.
template <class Model>
bool has_order(const history& recorded, std::uint64_t until, const Model& state = {},
               unsigned placed = 0) {
  const auto is_placed = [&](std::size_t index) { return ((placed >> index) & 1U) != 0; };
  auto deadline = operation::never;
  for (std::size_t i = 0; i < recorded.size(); ++i)
    if (!is_placed(i))
      deadline = std::min(deadline, recorded[i].completed);
  if (deadline > until)
    return true;
  for (std::size_t i = 0; i < recorded.size(); ++i) {
    const auto& call = recorded[i];
    if (is_placed(i) || call.invoked > deadline)
      continue;
    auto next = state;
    const auto output = next.apply(std::any_cast<typename Model::input>(call.input));
    if ((!call.output.has_value() || output == std::any_cast<typename Model::output>(call.output))
        && has_order(recorded, until, next, placed | (1U << i)))
      return true;
  }
  return false;
}

/// Operations take effect when they end. Some never respond, and some see an earlier state.
template <class Model>
recorder<Model> random_run(std::mt19937& random, const std::vector<typename Model::input>& inputs) {
  recorder<Model> run;
  std::vector<Model> states(1);
  std::vector<std::size_t> open;
  while (run.recorded.size() < 8 || !open.empty()) {
    if (run.recorded.size() < 8 && (open.empty() || random() % 2 == 0)) {
      open.push_back(run.invoke(inputs[random() % inputs.size()]));
      continue;
    }
    const auto index = open[random() % open.size()];
    std::erase(open, index);
    auto state = random() % 2 == 0 ? states[random() % states.size()] : states.back();
    const auto output =
      state.apply(std::any_cast<typename Model::input>(run.recorded[index].input));
    states.push_back(state);
    if (random() % 4 != 0)
      run.complete(index, output);
  }
  return run;
}

template <class Model>
void compare_with_brute_force(const std::vector<typename Model::input>& inputs) {
  int violations = 0;
  for (unsigned seed = 0; seed < 1000; ++seed) {
    std::mt19937 random{seed};
    const auto run = random_run<Model>(random, inputs);
    const auto found = check_linearizability(run.recorded, Model{});
    ASSERT_EQ(!found, has_order<Model>(run.recorded, run.position)) << "seed " << seed;
    if (!found)
      continue;
    ++violations;
    const auto blamed = run.recorded[found->operation].completed;
    ASSERT_FALSE(has_order<Model>(run.recorded, blamed)) << "seed " << seed;
    ASSERT_TRUE(has_order<Model>(run.recorded, blamed - 1)) << "seed " << seed;
  }
  EXPECT_GT(violations, 50);
  EXPECT_LT(violations, 950);
}

TEST(linearizability, agrees_with_brute_force_on_random_histories) {
  compare_with_brute_force<reg>({reg::read(), reg::read(), reg::write(1), reg::write(2),
                                 reg::compare_and_swap(1, 2), reg::compare_and_swap(2, 0)});
  compare_with_brute_force<lock_model>({lock_model::acquire(1), lock_model::acquire(2),
                                        lock_model::release(1), lock_model::release(2)});
  compare_with_brute_force<queue_model>({0, 0, 1, 2});
}

} // namespace
} // namespace troupe::lab
