#include "actors/lab/faults/search.hpp"

#include "actors/lab/core/fault_schedule.hpp"
#include "actors/lab/core/node_runtime.hpp"
#include "actors/lab/faults/draw.hpp"
#include "actors/lab/faults/script.hpp"
#include "actors/lab/faults/step_classifier.hpp"

#include <algorithm>
#include <bit>
#include <fmt/format.h>
#include <initializer_list>
#include <stdexcept>
#include <tuple>

namespace troupe::lab::detail {

namespace {

using std::chrono::milliseconds;

enum class victim_choice : std::uint8_t { stepping_node, sender, any };

enum class length_choice : std::uint8_t {
  /// Shorter than a round trip, so messages in flight reach a restarted node.
  brief,
  random,
  /// Until the rule's next fault. This adapts to the protocol's timeouts, whatever they are.
  until_next,
};

/// "After a step like this, inject a fault like that." Deep bugs need the same unlucky timing
/// several times in a row, which independent faults rarely have, so a rule holds for a whole run.
struct fault_rule {
  const fault_kind* kind = nullptr;
  /// The trigger: the author's predicate turns true, or else a step has all `traits` and none of
  /// `excluded`.
  experiment::node_predicate aim = {};
  unsigned traits = 0;
  unsigned excluded = 0;
  /// The rule ignores some shapes of steps for the whole run, and of the others some steps.
  std::int64_t shape_percent = 100;
  std::int64_t step_percent = 100;
  victim_choice victim = victim_choice::stepping_node;
  length_choice length = length_choice::random;
  /// Half of the faults start at once, and the others up to this much later.
  std::int64_t max_lag_ms = 0;
  /// The least time between two faults.
  milliseconds gap{0};
  /// A partition leaves the nodes of other roles, such as clients, on the victim's side.
  bool splits_role = false;

  // The rest changes during the run.
  milliseconds ready_at{0};
  std::optional<std::size_t> last_fault = {};
  node_id last_node = 0;
  milliseconds last_end{0};
  std::map<std::tuple<unsigned, std::uint64_t, std::uint64_t>, bool> accepts_shape = {};
  std::map<node_id, bool> aim_holds = {};
};

class rule_strategy final : public fault_strategy {
public:
  rule_strategy(const definition& experiment, const run_options& options, std::uint64_t seed,
                search_variant variant)
      : experiment_{experiment}, seed_{seed}, random_{seed ^ 0x72756c6573},
        source_{make_fault_source(experiment, random_)},
        faults_left_{std::min<std::size_t>(experiment.options.max_faults, variant.max_faults)},
        timed_kinds_left_{experiment.max_timed_faults()} {
    // Rules keep a protocol under stress, so they stop early and leave it time to catch up.
    end_ = source_.period - source_.period / 10;
    const auto& kinds = options.faults ? *options.faults : experiment.options.faults;
    for (const auto& aim : experiment.aims)
      if ((!options.faults || std::ranges::count(kinds, aim.name) != 0) && chance(50))
        add_aim(require_fault_kind(experiment, aim.name), aim.check);
    for (const auto& kind : experiment.fault_kinds)
      if (std::ranges::count(kinds, kind.name) != 0)
        kinds_.push_back(&kind);
    if (!kinds_.empty() && chance(rules_.empty() ? 80 : 50))
      add_rules();
    if (rules_.empty() || chance(15))
      timed_ = draw_faults(experiment, kinds, seed);
    else if (experiment.options.max_faults > 1 && chance(30))
      add_slow_network();
    if (variant.number != 0) {
      random_.seed(random_() + variant.number);
      std::erase_if(timed_, [this](const fault&) { return chance(50); });
      std::erase_if(rules_, [this](const fault_rule&) { return rules_.size() > 1 && chance(25); });
    }
    timed_.resize(std::min(timed_.size(), faults_left_));
    faults_left_ -= timed_.size();
    timed_kinds_left_ -= timed_.size();
    // Otherwise a low limit would always be used up by the first steps.
    if (chance(experiment.options.max_faults <= 16 ? 60 : 15))
      begin_ = milliseconds{source_.between(0, end_.count())};
  }

  const std::vector<fault>& timed_faults() const {
    return timed_;
  }

  void after_step(node_id node, const step_summary& step, const world& states,
                  fault_schedule& faults) override {
    const auto traits = classifier_.classify(node, step);
    // Scripts count in milliseconds. No message of this step can arrive sooner.
    const auto next = std::chrono::floor<milliseconds>(states.now()) + milliseconds{1};
    for (auto& rule : rules_) {
      const bool triggers = rule.aim ? turns_true(rule, node, states) : matches(rule, traits, step);
      if (triggers && next >= std::max(begin_, rule.ready_at) && chance(rule.step_percent))
        inject(rule, node, step, next, faults);
    }
  }

private:
  bool chance(std::int64_t percent) {
    return source_.between(1, 100) <= percent;
  }

  template <class T>
  T one_of(std::initializer_list<T> choices) {
    return choices.begin()[source_.between(0, std::ssize(choices) - 1)];
  }

  /// Returns a number from `least` to `most`, with each order of magnitude about as likely.
  std::int64_t log_uniform(std::int64_t least, std::int64_t most) {
    least = std::max<std::int64_t>(least, 1);
    most = std::max(most, least);
    const auto octaves = std::bit_width(static_cast<std::uint64_t>(most / least));
    const auto low = least << source_.between(0, static_cast<std::int64_t>(octaves) - 1);
    return source_.between(low, std::min(2 * low, most));
  }

  /// Returns an enabled kind, with a chance in proportion to its weight. Null if all weigh 0.
  const fault_kind* draw_kind(unsigned (*weight)(const fault_kind&)) {
    std::vector<const fault_kind*> weighted;
    for (const auto* kind : kinds_)
      weighted.insert(weighted.end(), weight(*kind), kind);
    return weighted.empty()
             ? nullptr
             : weighted[static_cast<std::size_t>(source_.between(0, std::ssize(weighted) - 1))];
  }

  void add_rules() {
    const auto* outage = draw_kind([](const fault_kind& x) {
      return x.name == "partition" ? 8U : x.name == "crash" ? 3U : unsigned{x.outage};
    });
    const auto* crash = draw_kind([](const fault_kind& x) { return unsigned{x.name == "crash"}; });
    if (outage != nullptr && chance(65))
      rules_.push_back(draw_failovers(*outage));
    if (crash != nullptr && chance(45))
      rules_.push_back(draw_restarts(*crash));
    for (auto count = rules_.empty() ? one_of({1, 2, 3}) : one_of({0, 0, 1}); count > 0; --count)
      rules_.push_back(
        draw_rule(*draw_kind([](const fault_kind& x) { return x.outage ? 2U : 1U; })));
  }

  /// Delays all messages while the rules work, so that they arrive in later rounds.
  void add_slow_network() {
    const auto* kind = draw_kind([](const fault_kind& x) {
      return x.name == "reordering" ? 4U : unsigned{x.name == "delay"};
    });
    const auto most_ms = std::min<std::int64_t>(source_.period.count() / 10, 2000);
    if (kind != nullptr)
      timed_.push_back(
        {.kind = kind->name, .lasts = end_, .amount = log_uniform(most_ms / 7, most_ms)});
  }

  /// Takes out each node that starts to drive the protocol, and brings back the one before it.
  fault_rule draw_failovers(const fault_kind& kind) {
    using namespace step_trait;
    const auto [traits, excluded] =
      one_of<std::pair<unsigned, unsigned>>({{note, 0},
                                             {broadcast | reaction, 0},
                                             {next_round, write},
                                             {new_phase, write},
                                             {next_round, 0},
                                             {rare | reaction, write},
                                             {write, rare}});
    return {.kind = &kind,
            .traits = traits,
            .excluded = excluded,
            .shape_percent = one_of({60, 100, 100}),
            .length = length_choice::until_next,
            .max_lag_ms = one_of({16, 16, 64, 64, 256, 1024}),
            .splits_role = chance(60)};
  }

  /// Restarts nodes so quickly that the others do not notice, to expose state that was not saved.
  fault_rule draw_restarts(const fault_kind& crash) {
    using namespace step_trait;
    return {.kind = &crash,
            .traits = one_of({write, write | reaction, rare | reaction | send, reaction | send}),
            .excluded = one_of({0U, broadcast}),
            .shape_percent = one_of({60, 100}),
            .step_percent = one_of({20, 50, 100}),
            .length = length_choice::brief};
  }

  fault_rule draw_rule(const fault_kind& kind) {
    using namespace step_trait;
    using enum length_choice;
    using enum victim_choice;
    fault_rule rule{.kind = &kind,
                    .traits = one_of({note, write, send, broadcast, rare, new_phase,
                                      write | reaction, write | rare, broadcast | reaction}),
                    .shape_percent = one_of({50, 100}),
                    .step_percent = one_of({20, 60, 100, 100}),
                    .victim = one_of({stepping_node, stepping_node, stepping_node, sender, any}),
                    .length = one_of({random, until_next, until_next}),
                    .max_lag_ms = one_of({0, 8, 40, 200}),
                    .gap = source_.period * one_of({0, 0, 1, 5}) / 100};
    if (kind.name == "crash" && chance(50))
      rule.length = brief;
    // Another kind's `draw` and `apply` may rely on the length.
    if (!kind.outage)
      rule.length = random;
    return rule;
  }

  void add_aim(const fault_kind& kind, experiment::node_predicate holds) {
    auto& rule = rules_.emplace_back(draw_rule(kind));
    rule.aim = std::move(holds);
    rule.step_percent = one_of({50, 100, 100});
    rule.victim = victim_choice::stepping_node;
  }

  bool turns_true(fault_rule& rule, node_id node, const world& states) const {
    try {
      const bool holds = rule.aim(states, node);
      return !std::exchange(rule.aim_holds[node], holds) && holds;
    } catch (...) {
      throw std::invalid_argument{
        fmt::format("the predicate that aims '{}' threw an exception with seed {}: {}",
                    rule.kind->name, seed_, exception_text(std::current_exception()))};
    }
  }

  bool matches(fault_rule& rule, unsigned traits, const step_summary& step) {
    if ((traits & (rule.traits | rule.excluded)) != rule.traits)
      return false;
    const auto [shape, is_new] =
      rule.accepts_shape.try_emplace({traits & ~step_trait::rare, step.received, step.sent});
    if (is_new)
      shape->second = chance(rule.shape_percent);
    return shape->second;
  }

  milliseconds draw_length(length_choice length) {
    const auto period_ms = source_.period.count();
    if (length == length_choice::brief)
      return milliseconds{log_uniform(1, 3)};
    return milliseconds{
      log_uniform(period_ms / (length == length_choice::random ? 128 : 8), period_ms / 2)};
  }

  /// Only a kind knows which nodes it may hit, so this draws until `victim` is among them. 0 is
  /// any.
  std::optional<fault> draw_on(const fault_rule& rule, node_id victim, const fault& timing) {
    const auto& kind = *rule.kind;
    for (auto tries = 8 * experiment_.size(); tries > 0; --tries) {
      auto drawn = timing;
      if (rule.aim && !kind.draw)
        drawn.nodes = {victim};
      if (!complete_fault(experiment_, kind, source_, drawn) || drawn.at < timing.at)
        break;
      // An aim accepts a fault without nodes only from a kind that draws none.
      const bool hits_all = drawn.nodes.empty() && (!rule.aim || tries == 1);
      if (victim == 0 || hits_all || std::ranges::count(drawn.nodes, victim) != 0)
        return drawn;
    }
    return std::nullopt;
  }

  /// Cuts a majority of the victim's role off from all other nodes.
  void split_role(node_id victim, fault& partition) {
    std::vector<node_id> peers;
    for (const auto id : source_.nodes)
      if (id != victim && experiment_.at(id).type == experiment_.at(victim).type)
        peers.push_back(id);
    if (peers.empty())
      return;
    const auto majority = std::min((std::ssize(peers) + 1) / 2 + 1, std::ssize(peers));
    partition.nodes = source_.nodes;
    for (const auto id : source_.choose(
           peers, static_cast<std::size_t>(source_.between(majority, std::ssize(peers)))))
      std::erase(partition.nodes, id);
  }

  void inject(fault_rule& rule, node_id node, const step_summary& step, milliseconds at,
              fault_schedule& faults) {
    const auto& kind = *rule.kind;
    // The rule's last fault is still pending or active for this node.
    if (node == rule.last_node && at < rule.last_end)
      return;
    if (rule.max_lag_ms != 0 && chance(50))
      at += milliseconds{log_uniform(rule.max_lag_ms / 8, rule.max_lag_ms)};
    if (at >= end_ || faults_left_ == 0 || (!kind.outage && timed_kinds_left_ == 0))
      return;
    const auto other = rule.victim == victim_choice::sender ? step.sender : 0;
    auto drawn = draw_on(
      rule, rule.victim == victim_choice::stepping_node ? node : other,
      {.at = at,
       .kind = kind.name,
       .lasts = kind.permanent ? fault::forever : std::min(draw_length(rule.length), end_ - at)});
    if (!drawn)
      return;
    if (rule.splits_role && kind.name == "partition")
      split_role(node, *drawn);
    --faults_left_;
    timed_kinds_left_ -= kind.outage ? 0 : 1;
    if (rule.length == length_choice::until_next && rule.last_fault)
      faults.end_early(*rule.last_fault, at);
    rule.ready_at = at + rule.gap;
    rule.last_node = node;
    rule.last_end = at + std::min(drawn->lasts, end_);
    rule.last_fault = faults.add(std::move(*drawn));
  }

  const definition& experiment_;
  const std::uint64_t seed_;
  std::mt19937_64 random_;
  fault_source source_;
  std::size_t faults_left_;
  /// Also limits the faults of rules that are not outages.
  std::size_t timed_kinds_left_;
  /// Rules inject faults in this time.
  milliseconds begin_{0}, end_{0};
  std::vector<const fault_kind*> kinds_;
  std::vector<fault> timed_;
  std::vector<fault_rule> rules_;
  step_classifier classifier_;
};

} // namespace

run_result search_seed(const definition& experiment, const run_options& options, std::uint64_t seed,
                       sim::trace& trace, search_variant variant) {
  rule_strategy strategy{experiment, options, seed, variant};
  return simulate(experiment, {seed, strategy.timed_faults(), options.switches}, trace, &strategy);
}

} // namespace troupe::lab::detail
