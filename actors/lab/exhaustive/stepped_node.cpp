#include "actors/lab/exhaustive/stepped_node.hpp"

#include "actors/lab/core/step_progress.hpp"
#include "actors/lab/core/thread_trap.hpp"
#include "actors/lab/disk/unsynced_writes.hpp"

#include <algorithm>
#include <fmt/format.h>
#include <iterator>

namespace troupe::lab::detail {

namespace {

/// Handlers, or messages, beyond which a step fails.
constexpr std::size_t max_work_per_step = 10'000;
/// Of a wider range, `node::random` returns only the ends.
constexpr std::int64_t max_random_values = 16;
/// Further results in a step come from the generator, so that a loop of retries ends.
constexpr std::int64_t max_random_combinations = 256;

/// Reads protected members of an actor.
struct response_handlers : caf::scheduled_actor {
  static bool contains(caf::scheduled_actor& actor, caf::message_id id) {
    const auto matches = [id](const auto& entry) { return entry.first == id; };
    return std::ranges::any_of(actor.*&response_handlers::awaited_responses_, matches)
           || std::ranges::any_of(actor.*&response_handlers::multiplexed_responses_, matches);
  }
};

} // namespace

stepping_stage::stepping_stage(const definition& declared, std::set<std::string> enabled,
                               bool traced)
    : experiment{declared}, switches{std::move(enabled)}, is_traced{traced},
      stage{0, [this](caf::actor_system_config& config) {
              experiment.register_messages(config);
              config.add_thread_hook<thread_trap>(has_trapped_thread);
            }} {
  std::erase_if(experiment.history_checks, [this](const auto& each) {
    if (!each.is_prefix_closed)
      not_covered.insert("the history checker \"" + each.name + '"');
    return !each.is_prefix_closed;
  });
}

auto stepped_node::unordered_clock::erase(schedule_map::iterator entry) -> schedule_map::iterator {
  if (entry->second->backlink != actor_lookup_.end())
    actor_lookup_.erase(entry->second->backlink);
  return schedule_.erase(entry);
}

void stepped_node::unordered_clock::fire(std::size_t index) {
  const auto entry = std::next(schedule_.begin(), static_cast<std::ptrdiff_t>(index));
  ship(*entry->second);
  erase(entry);
}

void stepped_node::unordered_clock::drop_answered() {
  for (auto entry = schedule_.begin(); entry != schedule_.end();) {
    const auto* timeout = dynamic_cast<const request_timeout*>(entry->second.get());
    auto* actor =
      timeout != nullptr ? dynamic_cast<caf::scheduled_actor*>(timeout->self->get()) : nullptr;
    const bool is_answered = actor != nullptr && !response_handlers::contains(*actor, timeout->id);
    entry = is_answered ? erase(entry) : std::next(entry);
  }
}

stepped_node::stepped_node(stepping_stage& shared, node_id id)
    : shared_{shared}, id_{id},
      runtime_{
        shared.experiment, shared.stage.system(), *this, {.id = id, .switches = shared.switches}} {
  disk_.make_directory(directory());
}

stepped_node::~stepped_node() {
  step(step_kind::crash, 0, nullptr, {});
}

step_effects stepped_node::step(step_kind kind, std::size_t timer, const packet* incoming,
                                const std::vector<int>& random) {
  step_progress::begin_step();
  given_random_ = random;
  combinations_ = 1;
  jobs_ = 0;
  auto& stage = shared_.stage;
  stage.use_clock(&clock_);
  stage.before_step = [this](sim::node_number, caf::scheduled_actor* actor) {
    if (actor != nullptr && !actor->getf(caf::abstract_actor::is_cleaned_up_flag))
      before_job(*actor);
  };
  if (kind == step_kind::start) {
    is_up_ = true;
    memory_.main_actor = stage.spawn_for(id_, [this] { return runtime_.start(); })->id();
  } else if (kind == step_kind::crash) {
    crash();
  } else if (kind == step_kind::timer) {
    fire(timer);
  } else if (kind != step_kind::lose && is_up_) {
    if (incoming->kind == packet_kind::response)
      memory_.open_requests.erase(incoming->request);
    else if (incoming->kind == packet_kind::request)
      ++memory_.responses_owed;
    runtime_.receive(*incoming);
  }
  stage.exhaust(id_);
  runtime_.after_step();
  clock_.drop_answered();
  std::erase_if(memory_.timers,
                [this](const auto& entry) { return !runtime_.has_timer(entry.first); });
  stage.before_step = nullptr;
  stage.use_clock(nullptr);
  stage.for_each_ready([this](sim::node_number owner, caf::scheduled_actor&) {
    if (owner != 0 && owner != id_)
      fail("a send bypassed the simulated network; pass node ids instead of actor handles");
  });
  if (stage.system().detached_actors() != 0 || shared_.has_trapped_thread) {
    stage.system().await_actors_before_shutdown(false);
    fail("spawned a detached or blocking actor, which has a thread of its own");
  }
  if (!effects_.error.empty())
    effects_.sent.clear();
  return std::exchange(effects_, {});
}

void stepped_node::before_job(caf::scheduled_actor& actor) {
  if (is_up_) {
    memory_.has_children = memory_.has_children || actor.id() != memory_.main_actor;
    if (++jobs_ == 2)
      shared_.not_covered.insert(
        "other orders of the messages within a node, and the states between them");
    if (jobs_ > max_work_per_step) {
      fail("its actors send messages to each other without end");
      runtime_.stop();
    }
  }
  runtime_.before_step(actor);
}

void stepped_node::crash() {
  is_up_ = false;
  runtime_.stop();
  disk_.freeze();
  runtime_.end_actors();
  shared_.stage.exhaust(id_);
  clock_.cancel_all();
  disk_.crash();
  memory_ = {};
}

void stepped_node::fire(std::size_t timer) {
  auto& named = memory_.timers;
  if (timer >= named.size() + clock_.schedule().size())
    return fail("a timer is missing in a replay, so the node is not deterministic");
  if (timer >= named.size())
    return clock_.fire(timer - named.size());
  const auto fired =
    named.extract(std::next(named.begin(), static_cast<std::ptrdiff_t>(timer))).mapped();
  fired.actor->enqueue(fired.actor, fired.id,
                       caf::make_message(make_error(caf::sec::request_timeout)), nullptr);
}

std::vector<std::string> stepped_node::timers() const {
  std::vector<std::string> result;
  result.reserve(memory_.timers.size() + clock_.schedule().size());
  for (const auto& [name, timer] : memory_.timers)
    result.push_back(name);
  for (const auto& [due, event] : clock_.schedule())
    result.emplace_back(event->subtype == unordered_clock::actor_msg_type ? "(delayed message)"
                                                                          : "(timeout)");
  return result;
}

std::string stepped_node::fingerprint() {
  if (memory_.has_children || memory_.uses_generator || memory_.responses_owed != 0
      || !memory_.open_requests.empty() || !memory_.open_operations.empty()
      || clock_.has_pending_timeout())
    return {};
  auto result = fmt::format("{} {} {} {}", id_, is_up_, last_request_, seeds_);
  const auto add = [&](char kind, std::string_view name, std::string_view value) {
    result += fmt::format("{}{},{}:", kind, name.size(), value.size()).append(name).append(value);
  };
  for (const auto& path : disk_.paths())
    add('d', path, disk_.contents(path));
  for (const auto& [name, bytes] : unsynced_writes(runtime_))
    add('u', name, bytes);
  for (const auto& [name, timer] : memory_.timers)
    add(timer.repeats ? 'r' : 't', name, fmt::to_string(fmt::ptr(timer.callback)));
  return result;
}

void stepped_node::send(packet outgoing, const caf::message& content) {
  if (effects_.sent.size() == max_work_per_step)
    return fail("it sends messages without end");
  if (outgoing.kind == packet_kind::request)
    memory_.open_requests.insert(last_request_ = outgoing.request);
  else if (outgoing.kind == packet_kind::response)
    --memory_.responses_owed;
  if (shared_.is_traced)
    effects_.labels.push_back(label_of(runtime_.system(), outgoing.kind, content));
  effects_.sent.push_back(std::move(outgoing));
}

void stepped_node::fail(std::string reason) {
  if (is_up_ && effects_.error.empty())
    effects_.error = std::move(reason);
}

void stepped_node::record(sim::trace_event::type kind, const std::string& text) {
  if (is_up_ && shared_.is_traced && kind == sim::trace_event::type::note)
    effects_.notes.push_back(text);
}

bool stepped_node::take_timer(const std::string& name, const named_timer& timer) {
  memory_.timers[name] = timer;
  return true;
}

std::optional<int> stepped_node::choose(int low, int high) {
  const auto values = std::int64_t{high} - low + 1;
  const bool is_wide = values > max_random_values;
  const auto combinations = combinations_ * (is_wide ? 2 : values);
  if (combinations > max_random_combinations)
    return std::nullopt;
  combinations_ = combinations;
  if (is_wide)
    shared_.not_covered.insert(fmt::format(
      "values between the ends of a random range of over {} numbers", max_random_values));
  auto& drawn = effects_.random;
  const int value =
    drawn.size() < given_random_.size() ? std::clamp(given_random_[drawn.size()], low, high) : low;
  if (value < high) {
    effects_.next_random = drawn;
    effects_.next_random.push_back(is_wide ? high : value + 1);
  }
  drawn.push_back(value);
  return value;
}

void stepped_node::generator_used() {
  if (std::exchange(memory_.uses_generator, true))
    return;
  runtime_.generator().seed((++seeds_ << 32) + id_);
  shared_.not_covered.insert(
    fmt::format("other results of generator(), and of random() beyond {} combinations in a step",
                max_random_combinations));
}

std::size_t stepped_node::invoke(operation invoked) {
  const auto index = memory_.operations++;
  memory_.open_operations.insert(index);
  effects_.operations_text += invoked.text + '\n';
  effects_.operations.emplace_back([=, id = id_](run_log& log, operation_numbers& numbers) {
    numbers[{id, index}] = log.invoke(id, invoked);
  });
  return index;
}

void stepped_node::complete(std::size_t index, std::any output, const std::string& text) {
  if (!is_up_ || memory_.open_operations.erase(index) == 0)
    return;
  effects_.operations_text += "-> " + text + '\n';
  effects_.operations.emplace_back([=, id = id_](run_log& log, operation_numbers& numbers) {
    log.complete(numbers.at({id, index}), output, text);
  });
}

void stepped_node::cancel(std::size_t index) {
  if (is_up_ && memory_.open_operations.erase(index) != 0)
    effects_.operations.emplace_back([=, id = id_](run_log& log, operation_numbers& numbers) {
      log.cancel(numbers.at({id, index}));
    });
}

} // namespace troupe::lab::detail
