#include "actors/lab/core/simulated_node.hpp"

#include <algorithm>
#include <cmath>
#include <utility>

namespace troupe::lab::detail {

namespace {

using event_kind = sim::trace_event::type;

constexpr unsigned torn_bits = 3;

/// Between 1 and 1,000 s, so that readings of different nodes' clocks cannot be compared.
duration clock_origin(std::uint64_t seed) {
  return std::chrono::milliseconds{1000 + (seed >> 16) % 999'000};
}

} // namespace

simulated_node::simulated_node(const definition& experiment, sim::stage& stage, run_log& log,
                               node_surroundings& run, const runtime_settings& settings)
    : stage_{stage}, log_{log}, run_{run}, id_{settings.id},
      machine_{experiment.machine_of(settings.id)}, disk_{~settings.seed},
      clock_{stage.now(), clock_origin(settings.seed)},
      runtime_{experiment, stage.system(), *this, settings} {
  disk_.make_directory(directory());
}

void simulated_node::set_condition(const node_condition& next) {
  const auto previous = std::exchange(condition_, next);
  if (next.clock_rate != previous.clock_rate) {
    clock_.set_rate(
      std::llround(std::clamp(next.clock_rate, 0.1, 5.0) * sim::node_clock::true_rate));
    schedule_timers();
  }
  if (next.down || is_torn_)
    crash();
  is_torn_ = is_torn_ && next.tear_after;
  const bool starts = !is_up_ && !next.down && !is_torn_;
  if (starts)
    start();
  if (!is_up_)
    return;
  if (starts || next.tear_after != previous.tear_after)
    disk_.fail_after(next.tear_after);
  if (std::exchange(is_paused_, next.paused) == next.paused)
    return;
  if (next.paused) {
    log_.add(event_kind::paused, id_, "paused");
    stage_.pause(machine_);
  } else {
    log_.add(event_kind::resumed, id_, "resumed");
    stage_.resume(machine_);
  }
}

void simulated_node::start() {
  if (std::exchange(has_started_, true))
    log_.add(event_kind::restarted, id_, "restarted");
  is_up_ = is_starting_ = true;
  step_ = {};
  stage_.spawn_for(machine_, [this] { return runtime_.start(); });
}

void simulated_node::crash() {
  if (!is_up_)
    return;
  log_.add(event_kind::crashed, id_, is_torn_ ? "crashed during a disk write" : "crashed");
  is_up_ = is_starting_ = is_paused_ = false;
  recorded_state_.clear();
  runtime_.stop();
  disk_.freeze();
  if (auto* store = run_.store())
    store->disconnect(machine_);
  run_.run_as(id_, [this] { runtime_.end_actors(); });
  stage_.exhaust(machine_);
  timers_.cancel_all();
  disk_.fail_after(std::nullopt);
  disk_.crash({.flipped_bits = is_torn_ ? torn_bits : 0});
}

void simulated_node::before_step(caf::scheduled_actor* actor) {
  timers_.current_time = clock_.now();
  stage_.use_clock(&timers_);
  if (actor == nullptr || actor->getf(caf::abstract_actor::is_cleaned_up_flag))
    return;
  is_starting_ = false;
  runtime_.before_step(*actor);
}

void simulated_node::after_step() {
  runtime_.after_step();
  stage_.use_clock(nullptr);
  if (!is_up())
    return;
  schedule_timers();
  if (!log_.is_traced())
    return;
  if (auto state = runtime_.describe_state(); state != recorded_state_) {
    recorded_state_ = state;
    log_.add(event_kind::state, id_, state.empty() ? "ended" : std::move(state));
  }
}

void simulated_node::schedule_timers() {
  if (timers_.schedule().empty())
    return;
  // A longer wait could overflow in `true_span`. Waking early does no harm.
  const auto wait = std::clamp<duration>(timers_.schedule().begin()->first - clock_.now(),
                                         duration{0}, std::chrono::minutes{1});
  const auto when = stage_.now() + clock_.true_span(wait) + duration{1};
  if (next_wakeup_ && *next_wakeup_ <= when)
    return;
  next_wakeup_ = when;
  stage_.at(when, [this, when] {
    if (next_wakeup_ != when)
      return;
    next_wakeup_.reset();
    run_.run_as(id_, [this] { timers_.trigger_expired_timeouts(); });
  });
}

void simulated_node::send(packet outgoing, const caf::message& content) {
  if (is_up())
    run_.transmit(std::move(outgoing), content);
}

void simulated_node::fail(std::string reason) {
  if (is_up())
    log_.violate(
      {"error in a node", runtime_.experiment().at(id_).name + ": " + reason, stage_.now()}, id_);
}

void simulated_node::record(sim::trace_event::type kind, const std::string& text) {
  if (!is_up())
    return;
  log_.mark(id_, text);
  step_.noted = step_.noted || kind == event_kind::note;
  if (log_.is_traced())
    log_.add(kind, id_, text);
}

storage::file_system& simulated_node::files() {
  return disk_;
}

std::string simulated_node::directory() const {
  return "/data";
}

void simulated_node::disk_written() {
  step_.wrote = true;
}

void simulated_node::disk_failed(const std::string& reason) {
  if (!is_up())
    return;
  if (!condition_.tear_after)
    return fail("disk error: " + reason);
  is_torn_ = true;
  disk_.freeze();
  stage_.at(stage_.now(), [this] {
    if (is_torn_)
      crash();
  });
}

caf::strong_actor_ptr simulated_node::connect_store(std::chrono::milliseconds timeout) {
  return run_.store()->connect(machine_, timeout);
}

std::size_t simulated_node::invoke(operation invoked) {
  return log_.invoke(id_, std::move(invoked));
}

void simulated_node::complete(std::size_t index, std::any output, const std::string& text) {
  step_.noted = true;
  if (is_up())
    log_.complete(index, std::move(output), text);
}

void simulated_node::cancel(std::size_t index) {
  if (is_up())
    log_.cancel(index);
}

} // namespace troupe::lab::detail
