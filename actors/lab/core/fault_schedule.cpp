#include "actors/lab/core/fault_schedule.hpp"

#include <algorithm>
#include <utility>

namespace troupe::lab::detail {

namespace {

using std::chrono::milliseconds;

/// Returns how much longer a message can take on the slowest link than on a healthy one.
milliseconds added_delay(conditions all) {
  const link_condition healthy;
  duration most{0};
  for (node_id from = 1; from <= all.size(); ++from)
    for (node_id to = 1; to <= all.size(); ++to)
      if (const auto& link = all.link(from, to); from != to)
        most = std::max(most, link.delay + link.jitter - healthy.delay - healthy.jitter);
  return std::chrono::ceil<milliseconds>(most);
}

} // namespace

fault_schedule::fault_schedule(const definition& experiment, sim::stage& stage, run_log& log,
                               hooks run, bool fits_delays)
    : experiment_{experiment}, stage_{stage}, log_{log}, run_{std::move(run)},
      fits_delays_{fits_delays}, start_rank_{stage.reserve_rank()} {}

std::size_t fault_schedule::add(fault planned) {
  const auto id = entries_.size();
  stage_.at(planned.at, start_rank_, [this, id] { log_.guard([&] { begin(id); }); });
  entries_.push_back({std::move(planned)});
  return id;
}

void fault_schedule::end_setup() {
  is_in_setup_ = false;
  for (const auto id : std::exchange(postponed_, {})) {
    auto later = entries_[id].planned;
    later.at += std::chrono::floor<milliseconds>(stage_.now()) + milliseconds{1};
    const auto left = experiment_.options.fault_period - later.at;
    if (later.lasts != fault::forever)
      later.lasts = std::min(later.lasts, left);
    if (left.count() > 0)
      add(std::move(later));
  }
}

void fault_schedule::end_early(std::size_t id, milliseconds end) {
  auto& planned = entries_[id].planned;
  if (planned.lasts == fault::forever || end >= end_of(planned))
    return;
  planned.lasts = std::max(end - planned.at, milliseconds{1});
  if (entries_[id].end_rank)
    schedule_end(id);
}

conditions fault_schedule::current() const {
  conditions result{experiment_.size()};
  for (const auto id : active_)
    experiment_.find_fault_kind(entries_[id].planned.kind)->apply(entries_[id].resolved, result);
  return result;
}

std::vector<fault> fault_schedule::script() const {
  std::vector<fault> result;
  result.reserve(started_.size());
  for (const auto id : started_)
    result.push_back(entries_[id].planned);
  return result;
}

void fault_schedule::begin(std::size_t id) {
  if (is_in_setup_)
    return postponed_.push_back(id);
  auto& added = entries_[id];
  const auto& kind = *experiment_.find_fault_kind(added.planned.kind);
  // First, so that the script also replays an exception from the kind's functions.
  started_.push_back(id);
  added.resolved = added.planned;
  if (kind.target && added.planned.nodes.empty())
    added.resolved.nodes = kind.target(run_.states());
  conditions alone{experiment_.size()};
  kind.apply(added.resolved, alone);
  active_.push_back(id);
  if (added.planned.lasts != fault::forever) {
    added.delays = added_delay(alone).count() > 0;
    if (added.delays && !fit_delay(added)) {
      started_.pop_back();
      active_.pop_back();
      return;
    }
    added.end_rank = stage_.reserve_rank();
    schedule_end(id);
  }
  if (log_.is_traced())
    log_start(added, alone);
  run_.on_change();
}

void fault_schedule::schedule_end(std::size_t id) {
  stage_.at(end_of(entries_[id].planned), *entries_[id].end_rank, [this, id] {
    if (std::erase(active_, id) != 0)
      log_.guard(run_.on_change);
  });
}

milliseconds fault_schedule::end_of(const fault& planned) const {
  const auto& options = experiment_.options;
  return planned.lasts == fault::forever
           ? options.fault_period + options.recovery_period
           : planned.at + std::min(planned.lasts, options.fault_period - planned.at);
}

bool fault_schedule::fit_delay(entry& added) {
  // The delays add up only while this fault lasts. Without it, the others have fitted.
  const auto latest_end = experiment_.options.fault_period - added_delay(current());
  if (end_of(added.planned) <= latest_end)
    return true;
  if (fits_delays_)
    added.planned.lasts = added.resolved.lasts = latest_end - added.planned.at;
  else
    has_late_delays_ = true;
  return !fits_delays_ || added.planned.lasts.count() > 0;
}

void fault_schedule::log_start(const entry& started, conditions& alone) {
  const auto& shown = started.resolved;
  const auto& kind = *experiment_.find_fault_kind(shown.kind);
  sim::trace_event event{.kind = sim::trace_event::type::fault,
                         .sent = stage_.now(),
                         .at = end_of(shown),
                         .from = shown.nodes.size() == 1 ? shown.nodes.front() : 0,
                         .text = kind.label ? kind.label(shown) : kind.name};
  const char* separator = kind.label ? " on " : " ";
  for (const auto id : shown.nodes)
    event.text += std::exchange(separator, ", ") + experiment_.at(id).name;
  for (node_id from = 1; from <= alone.size(); ++from)
    for (node_id to = 1; to <= alone.size(); ++to)
      if (from != to && alone.link(from, to).cut)
        event.cut.emplace_back(from, to);
  log_.add(std::move(event));
}

} // namespace troupe::lab::detail
