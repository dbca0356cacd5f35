#pragma once

#include "actors/sim/core/network.hpp"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <ostream>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace troupe::sim {

/// An event in the timeline. Events are recorded in the order in which they become known.
struct trace_event {
  enum class type : std::uint8_t {
    /// A message from `from` to `to`, sent at `sent`. It arrived or was lost at `at`.
    delivered,
    lost,
    /// A fault lasts from `sent` to `at`, which may be after the end of the run. `from` is its one
    /// node, or 0.
    fault,
    /// The faults have stopped.
    healed,
    // The rest happens on the node `from`.
    /// `text` is its new state.
    state,
    crashed,
    restarted,
    paused,
    resumed,
    timer,
    /// A line of the protocol, such as a change of the Raft role.
    note,
    /// A client operation from `sent` to `at`.
    operation,
    /// `from` may be 0.
    violation,
  };

  type kind = type::delivered;
  sim_time sent{0};
  sim_time at{0};
  node_number from = 0;
  node_number to = 0;
  std::string text;
  /// Why a message was lost, or the explanation of a violation.
  std::string detail = {};
  /// The directed links that a fault cuts.
  std::vector<std::pair<node_number, node_number>> cut = {};
  /// Routine traffic that a picture may leave out.
  bool background = false;
};

/// What happened in a run, line by line: the same for the same seed. Text costs more than what it
/// tells of, so it is made only if somebody looks: a run that turns out to be worth it can be taken
/// again. The last lines and events are kept.
class trace {
public:
  /// Nobody looks.
  trace() = default;

  /// @param sink gets every line, too; may be null. Outlives the trace.
  /// @param with_events also keeps the events of a timeline.
  explicit trace(std::ostream* sink, bool with_events = true)
      : looked_at_(true), keeps_events_(with_events), sink_(sink) {}

  bool keeps_events() const {
    return keeps_events_;
  }

  bool is_looked_at() const {
    return looked_at_;
  }

  /// @param text called for the line, if somebody looks.
  template <class Text>
  void line(sim_time now, const Text& text) {
    if (looked_at_)
      add_line(now, text());
  }

  /// @param what called for the event, if events are kept.
  template <class Event>
  void event(const Event& what) {
    if (keeps_events_)
      add_event(what());
  }

  /// A fact that tells this run from others, looked at or not.
  void mark(std::uint64_t fact) {
    hash_ = (hash_ ^ fact) * 1099511628211U;
    hash_ ^= hash_ >> 32;
  }

  /// Of all marks, in their order.
  std::uint64_t hash() const {
    return hash_;
  }

  std::uint64_t lines() const {
    return lines_;
  }

  const std::deque<std::string>& last_lines() const {
    return last_lines_;
  }

  const std::deque<trace_event>& last_events() const {
    return last_events_;
  }

private:
  static constexpr std::size_t kept_lines = 200;
  static constexpr std::size_t kept_events = 200'000;

  void add_line(sim_time now, std::string_view text);
  void add_event(trace_event what);

  bool looked_at_ = false;
  bool keeps_events_ = false;
  std::ostream* sink_ = nullptr;
  std::uint64_t hash_ = 14695981039346656037U;
  std::uint64_t lines_ = 0;
  std::deque<std::string> last_lines_;
  std::deque<trace_event> last_events_;
};

} // namespace troupe::sim
