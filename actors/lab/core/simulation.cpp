#include "actors/lab/core/simulation.hpp"

#include "actors/lab/core/fault_schedule.hpp"
#include "actors/lab/core/simulated_node.hpp"
#include "actors/lab/core/state_checker.hpp"
#include "actors/lab/core/step_progress.hpp"
#include "actors/lab/core/thread_trap.hpp"

#include <algorithm>
#include <atomic>
#include <exception>
#include <fmt/format.h>
#include <memory>
#include <utility>

namespace troupe::lab::detail {

namespace {

using event_kind = sim::trace_event::type;

/// Steps and messages of the user's nodes per simulated second, beyond which a run fails.
constexpr std::uint64_t max_work_per_second = 200'000;

std::uint64_t seed_of_node(std::uint64_t seed, node_id id) {
  auto mixed = (seed * 0x9e3779b97f4a7c15) + (id * 0xd1b54a32d192ed03);
  mixed = (mixed ^ (mixed >> 31)) * 0xbf58476d1ce4e5b9;
  return mixed ^ (mixed >> 29);
}

/// Tells messages apart by their first atom or type. Never 0.
std::uint64_t type_hash(const caf::message& content) {
  if (content.empty())
    return 1;
  if (content.match_element<caf::atom_value>(0))
    return static_cast<std::uint64_t>(content.get_as<caf::atom_value>(0));
  const auto [number, type] = content.type(0);
  return type != nullptr ? type->hash_code() | 1 : number + 1U;
}

struct packet_in_flight {
  packet content;
  sim::trace_event event;
  std::uint64_t type = 0;
};

/// One run: the user's nodes and the Troupe cluster on one stage and network, under a fault script.
class simulation final : node_surroundings {
public:
  simulation(const definition& experiment, const run_plan& plan, sim::trace& trace,
             fault_strategy* strategy)
      : experiment_{experiment}, plan_{plan}, trace_{trace}, strategy_{strategy},
        stage_{plan.seed, [this](auto& config) { configure(config); }}, network_{~plan.seed},
        log_{experiment, trace, stage_.now()}, checker_{experiment, log_},
        conditions_{experiment.size()} {
    if (experiment.store)
      store_ = experiment.store->simulate(stage_, network_, trace, plan.seed);
    for (node_id id = 1; id <= experiment.nodes.size(); ++id) {
      nodes_.push_back(std::make_unique<simulated_node>(
        experiment, stage_, log_, static_cast<node_surroundings&>(*this),
        runtime_settings{
          .id = id, .seed = seed_of_node(plan.seed, id), .switches = plan.switches}));
      slots_.push_back({.type = experiment.at(id).type->state});
    }
    hook_steps();
  }

  ~simulation() override {
    log_.close();
    is_over_ = true;
    for (auto& node : nodes_)
      node->crash();
    store_.reset();
  }

  simulation(const simulation&) = delete;
  simulation& operator=(const simulation&) = delete;

  run_result run() {
    const auto& options = experiment_.options;
    faults_.emplace(experiment_, stage_, log_,
                    fault_schedule::hooks{[this] { return states(); }, [this] { apply_faults(); }},
                    strategy_ != nullptr);
    for (const auto& planned : plan_.faults)
      faults_->add(planned);
    stage_.at(options.fault_period, [this] { log_.add(event_kind::healed, 0, "the faults stop"); });
    stage_.at(checker_.recovery_check_begin(), [this] { check_states(0); });
    apply_faults();
    run_until(options.fault_period + options.recovery_period);
    if (strategy_error_)
      std::rethrow_exception(strategy_error_);
    for (node_id id = 1; id <= nodes_.size(); ++id)
      log_.guard([&] { log_.mark(id, node(id).runtime().describe_state()); });
    step_progress::begin_step(step_progress::history_check_timeouts);
    if (!log_.found())
      log_.guard([this] { log_.check_history(); });
    step_progress::begin_step();
    checker_.finish(stage_.now());
    return {log_.found(),      checker_.reached(),        trace_.hash(), stage_.steps(), messages_,
            faults_->script(), faults_->has_late_delays()};
  }

private:
  void configure(caf::actor_system_config& config) {
    experiment_.register_messages(config);
    config.add_thread_hook<thread_trap>(has_trapped_thread_);
  }

  simulated_node& node(node_id id) {
    return *nodes_[id - 1];
  }

  /// Returns 0 for a machine that is not one of the user's nodes.
  node_id node_on(sim::node_number machine) const {
    const auto members = static_cast<node_id>(experiment_.members.size());
    return machine > members ? machine - members : 0;
  }

  void run_until(duration end) {
    const auto has_failed = [this] { return log_.found() || strategy_error_; };
    if (!store_)
      return stage_.run_until(end, has_failed);
    store_->run_until(end, has_failed);
    if (auto failure = store_->failure(); !failure.empty())
      log_.violate({"error in the Troupe cluster", std::move(failure), stage_.now()}, 0);
  }

  // -- Steps

  void hook_steps() {
    stage_.before_step = [this](sim::node_number machine, caf::scheduled_actor* actor) {
      step_progress::begin_step();
      if (const auto id = node_on(machine))
        enter(id, actor);
    };
    stage_.after_step = [this, of_members = std::move(stage_.after_step)](sim::node_number machine,
                                                                          caf::actor_id actor) {
      if (const auto id = node_on(machine)) {
        leave(id);
        count_work();
        check_states(id);
        consult_strategy(id);
      } else if (of_members) {
        of_members(machine, actor);
      }
    };
    if (stage_.delay_step)
      stage_.delay_step = [this, of_members = std::move(stage_.delay_step)](
                            sim::node_number machine, caf::scheduled_actor& actor) {
        return node_on(machine) != 0 ? duration{0} : of_members(machine, actor);
      };
  }

  void run_as(node_id id, const std::function<void()>& work) override {
    enter(id, nullptr);
    work();
    leave(id);
  }

  void enter(node_id id, caf::scheduled_actor* actor) {
    running_ = id;
    fetch_messages_of_others();
    node(id).before_step(actor);
  }

  void leave(node_id id) {
    log_.guard([&] { node(id).after_step(); });
    if (const auto receiver = fetch_messages_of_others())
      report_bypass("sent a message straight to an actor of " + experiment_.at(receiver).name);
    // In this order: the trap sets the flag before it lowers the count.
    if (stage_.system().detached_actors() != 0 || has_trapped_thread_) {
      stage_.system().await_actors_before_shutdown(false);
      log_.violate({"the run is not deterministic",
                    experiment_.at(id).name
                      + " spawned a detached or blocking actor, which has a thread of its own",
                    stage_.now()},
                   id);
    }
    running_ = 0;
  }

  /// Moves new messages from the inboxes of the other nodes' actors to their queues. Returns a node
  /// that had some, or 0. The network delivers only between steps.
  node_id fetch_messages_of_others() {
    node_id receiver = 0;
    stage_.for_each_ready([&](sim::node_number machine, caf::scheduled_actor& actor) {
      const auto id = node_on(machine);
      if (id != 0 && id != running_ && !actor.mailbox().closed() && actor.mailbox().fetch_more())
        receiver = id;
    });
    return receiver;
  }

  void report_bypass(const std::string& what) {
    log_.violate({"a send bypassed the simulated network",
                  fmt::format("{} {}; send through node::link or node::send, and pass node ids "
                              "instead of actor handles",
                              experiment_.at(running_).name, what),
                  stage_.now()},
                 running_);
  }

  void count_work() {
    if (const auto second = std::chrono::floor<std::chrono::seconds>(stage_.now());
        second != work_second_) {
      work_second_ = second;
      work_ = 0;
    }
    if (++work_ > max_work_per_second)
      log_.violate({"message storm",
                    fmt::format("more than {} steps and messages in one simulated second; look for "
                                "handlers that answer each other without end",
                                max_work_per_second),
                    stage_.now()},
                   0);
  }

  world states() {
    for (node_id id = 1; id <= nodes_.size(); ++id)
      slots_[id - 1].state = node(id).is_up() ? node(id).runtime().state() : nullptr;
    return {slots_, stage_.now(), log_.completed_models()};
  }

  void check_states(node_id stepped) {
    if (is_over_ || is_applying_faults_ || log_.found()
        || std::ranges::any_of(nodes_, &simulated_node::is_starting))
      return;
    log_.guard([&] { checker_.check(states(), stepped); });
    if (faults_ && checker_.is_set_up())
      faults_->end_setup();
  }

  // -- The network

  simulated_store* store() override {
    return store_.get();
  }

  void transmit(packet outgoing, const caf::message& content) override {
    const auto from = outgoing.from;
    const auto to = outgoing.to;
    if (running_ != 0 && running_ != from)
      return report_bypass("used a link of " + experiment_.at(from).name);
    ++messages_;
    count_work();
    // A handler that sends without end must not exhaust the memory.
    if (log_.found())
      return;
    const auto type = node(from).step().sent = type_hash(content);
    node(from).step().receivers |= std::uint64_t{1} << (to - 1);
    log_.mark(to, {outgoing.payload.data(), outgoing.payload.size()});
    const auto& link = conditions_.link(from, to);
    sim::trace_event event{.sent = stage_.now(), .at = stage_.now(), .from = from, .to = to};
    if (log_.is_traced() || !link.drop.empty())
      event.text = label_of(stage_.system(), outgoing.kind, content);
    auto arrivals = link.drop.contains(event.text.substr(0, event.text.find('(')))
                      ? std::vector<duration>{}
                      : network_.send(experiment_.machine_of(from), experiment_.machine_of(to),
                                      stage_.now(), false);
    if (arrivals.empty()) {
      event.kind = event_kind::lost;
      event.detail = link.cut ? "partition" : "dropped";
      return log_.add(std::move(event));
    }
    if (outgoing.kind == packet_kind::frame)
      arrivals.resize(1);
    const auto shared = std::make_shared<const packet_in_flight>(
      packet_in_flight{std::move(outgoing), std::move(event), type});
    for (const auto arrival : arrivals)
      stage_.at(arrival, [this, shared] { deliver(shared); });
  }

  void deliver(const std::shared_ptr<const packet_in_flight>& arrived) {
    const auto& incoming = arrived->content;
    const auto& link = conditions_.link(incoming.from, incoming.to);
    if (link.hold_arrivals)
      return held_.push_back(arrived);
    auto& receiver = node(incoming.to);
    const bool is_lost = link.lose_arrivals || !receiver.is_up();
    if (log_.is_traced()) {
      auto event = arrived->event;
      event.at = stage_.now();
      if (is_lost) {
        event.kind = event_kind::lost;
        event.detail = link.lose_arrivals ? "partition" : "receiver is down";
      }
      log_.add(std::move(event));
    }
    if (is_lost)
      return;
    receiver.step().sender = incoming.from;
    receiver.step().received = arrived->type;
    receiver.runtime().receive(incoming);
  }

  // -- Faults

  void consult_strategy(node_id id) {
    const auto step = std::exchange(node(id).step(), {});
    if (strategy_ == nullptr || is_over_ || is_applying_faults_ || log_.found() || !node(id).is_up()
        || stage_.now() >= experiment_.options.fault_period || !checker_.is_set_up())
      return;
    try {
      strategy_->after_step(id, step, states(), *faults_);
    } catch (...) {
      strategy_error_ = std::current_exception();
    }
  }

  void apply_faults() {
    conditions_ = faults_->current();
    for (node_id from = 1; from <= conditions_.size(); ++from) {
      conditions_.link(from, from) = {};
      for (node_id to = 1; to <= conditions_.size(); ++to) {
        const auto& link = conditions_.link(from, to);
        network_.link(experiment_.machine_of(from),
                      experiment_.machine_of(to)) = {.cut = link.cut,
                                                     .drop_percent = link.loss_percent,
                                                     .duplicate_percent = link.duplicate_percent,
                                                     .delay = std::max(link.delay, duration{0}),
                                                     .jitter = std::max(link.jitter, duration{0}),
                                                     .reorders = link.reorder};
      }
    }
    is_applying_faults_ = true;
    for (node_id id = 1; id <= conditions_.size(); ++id)
      if (id <= nodes_.size())
        node(id).set_condition(conditions_.node(id));
      else
        store_->set_condition(experiment_.machine_of(id), conditions_.node(id));
    is_applying_faults_ = false;
    for (const auto& waiting : std::exchange(held_, {}))
      deliver(waiting);
    check_states(0);
  }

  const definition& experiment_;
  const run_plan& plan_;
  sim::trace& trace_;
  fault_strategy* strategy_;
  std::exception_ptr strategy_error_;
  std::atomic<bool> has_trapped_thread_ = false;
  sim::stage stage_;
  sim::network network_;
  run_log log_;
  state_checker checker_;
  conditions conditions_;
  std::unique_ptr<simulated_store> store_;
  std::vector<std::unique_ptr<simulated_node>> nodes_;
  std::vector<world::slot> slots_;
  /// Made after the cluster, whose first events run before simultaneous faults.
  std::optional<fault_schedule> faults_;
  /// In the order of arrival. `max_work_per_second` bounds it.
  std::vector<std::shared_ptr<const packet_in_flight>> held_;
  /// The node whose code is running, or 0.
  node_id running_ = 0;
  std::uint64_t messages_ = 0;
  std::chrono::seconds work_second_{0};
  std::uint64_t work_ = 0;
  bool is_applying_faults_ = false;
  bool is_over_ = false;
};

} // namespace

run_result simulate(const definition& experiment, const run_plan& plan, sim::trace& trace,
                    fault_strategy* strategy) {
  return simulation{experiment, plan, trace, strategy}.run();
}

} // namespace troupe::lab::detail
