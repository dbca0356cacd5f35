#pragma once

#include "actors/sim/core/timeline.hpp"

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <deque>
#include <fmt/format.h>
#include <mutex>
#include <string>
#include <utility>

namespace troupe::lab_cluster {

/// Records the last events and lines of a run. Thread-safe.
class run_log {
public:
  using event_type = sim::trace_event::type;

  static constexpr sim::node_number program_lane = 1;

  static sim::node_number lane_of(std::size_t member) {
    return static_cast<sim::node_number>(program_lane + 1 + member);
  }

  /// If `is_quiet`, lines are kept and not printed.
  explicit run_log(bool is_quiet) : is_quiet_{is_quiet} {}

  sim::sim_time now() const {
    return std::chrono::duration_cast<sim::sim_time>(std::chrono::steady_clock::now() - start_);
  }

  void add(sim::trace_event event) {
    const std::scoped_lock lock{mutex_};
    const bool is_routine = event.from == program_lane && event.kind != event_type::violation;
    keep(is_routine ? program_events_ : fault_events_, std::move(event), max_events);
  }

  void add(event_type kind, sim::node_number lane, std::string text = {}, sim::node_number to = 0) {
    add({kind, now(), now(), lane, to, std::move(text)});
  }

  /// Says what the lab does.
  void report(const std::string& text) {
    add_line(
      reports_,
      fmt::format("troupe-lab: {:.1f} s: {}", std::chrono::duration<double>{now()}.count(), text),
      max_reports);
  }

  /// Adds a line of the program's.
  void add_output(std::string line) {
    add_line(output_, std::move(line), max_output_lines);
  }

  /// Call these once the other threads have ended.
  std::deque<sim::trace_event> events() const {
    std::deque<sim::trace_event> all;
    std::ranges::merge(program_events_, fault_events_, std::back_inserter(all), {},
                       &sim::trace_event::at, &sim::trace_event::at);
    return all;
  }

  const std::deque<std::string>& last_output() const {
    return output_;
  }

  const std::deque<std::string>& last_reports() const {
    return reports_;
  }

private:
  static constexpr std::size_t max_events = 10'000;
  static constexpr std::size_t max_output_lines = 100;
  static constexpr std::size_t max_reports = 10;

  void add_line(std::deque<std::string>& lines, std::string line, std::size_t limit) {
    const std::scoped_lock lock{mutex_};
    if (is_quiet_)
      keep(lines, std::move(line), limit);
    else
      std::fputs((line + '\n').c_str(), stderr);
  }

  template <class Item>
  static void keep(std::deque<Item>& items, Item added, std::size_t limit) {
    items.push_back(std::move(added));
    if (items.size() > limit)
      items.pop_front();
  }

  const bool is_quiet_;
  const std::chrono::steady_clock::time_point start_ = std::chrono::steady_clock::now();
  std::mutex mutex_;
  /// Apart, so that much output cannot push the faults out.
  std::deque<sim::trace_event> program_events_;
  std::deque<sim::trace_event> fault_events_;
  std::deque<std::string> output_;
  std::deque<std::string> reports_;
};

} // namespace troupe::lab_cluster
