#pragma once

#include "actors/lab/core/node_runtime.hpp"
#include "actors/lab/core/simulation.hpp"

#include <any>
#include <cstddef>
#include <cstdint>
#include <exception>
#include <optional>
#include <string>
#include <string_view>
#include <typeinfo>
#include <vector>

namespace troupe::lab::detail {

/// What a simulated run leaves behind: its trace, its client history and its first violation.
class run_log {
public:
  using event_kind = sim::trace_event::type;

  /// `now` is the stage's time.
  run_log(const definition& experiment, sim::trace& trace, const duration& now)
      : experiment_{experiment}, trace_{trace}, now_{now} {}

  duration now() const {
    return now_;
  }

  /// Whether events are kept. Callers skip making their texts otherwise.
  bool is_traced() const {
    return trace_.is_looked_at() && !is_closed_;
  }

  /// Records an event whose `from`, `to` and `cut` are node ids.
  void add(sim::trace_event event);

  /// Records an event on one node at the present time.
  void add(event_kind kind, node_id node, std::string text);

  /// Adds a fact to the hash of the run.
  void mark(node_id node, std::string_view fact);

  /// Keeps the first violation, and records nothing after it. `node` may be 0.
  void violate(violation found, node_id node);

  /// Runs a user's function that is not part of a node. An exception is a violation.
  template <class Work>
  void guard(const Work& work) {
    try {
      work();
    } catch (...) {
      violate({"error in a checker or fault", exception_text(std::current_exception()), now_}, 0);
    }
  }

  /// Records nothing from now on.
  void close() {
    is_closed_ = true;
  }

  const std::optional<violation>& found() const {
    return violation_;
  }

  std::size_t invoke(node_id client, operation invoked);
  void complete(std::size_t index, std::any output, const std::string& text);
  void cancel(std::size_t index);

  /// The models of which an operation has completed.
  const std::vector<const std::type_info*>& completed_models() const {
    return completed_models_;
  }

  /// Runs the history checkers. @pre the run has ended.
  void check_history();

private:
  struct timed_operation {
    operation recorded;
    duration invoked_at;
    std::optional<duration> ended_at = {};
    bool is_canceled = false;
  };

  void add_operation(const timed_operation& entry, std::string_view outcome);
  void add_unfinished_operations();

  const definition& experiment_;
  sim::trace& trace_;
  const duration& now_;
  std::optional<violation> violation_;
  bool is_closed_ = false;
  std::vector<timed_operation> operations_;
  std::vector<const std::type_info*> completed_models_;
  std::uint64_t position_ = 0;
  bool has_added_unfinished_ = false;
};

} // namespace troupe::lab::detail
