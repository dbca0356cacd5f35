#pragma once

#include "actors/lab/core/run_log.hpp"
#include "actors/sim/core/stage.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <vector>

namespace troupe::lab::detail {

/// Starts and ends the faults of one run. Faults can be added and shortened during the run. Their
/// events still run in the order that a script would give them, so `script()` replays it exactly.
class fault_schedule {
public:
  struct hooks {
    std::function<world()> states;
    /// Called after a fault has started or ended.
    std::function<void()> on_change;
  };

  /// With `fits_delays`, a fault is shortened or skipped if the active faults together would delay
  /// a message beyond the fault period.
  fault_schedule(const definition& experiment, sim::stage& stage, run_log& log, hooks run,
                 bool fits_delays);

  /// Returns an id for `end_early`. @pre the fault is valid, and starts after the current step.
  std::size_t add(fault planned);

  /// Lets faults start, if the experiment has a setup. Those that were due are added again, later
  /// by the time that the setup took.
  void end_setup();

  /// Has no effect on a fault that ends by `end`, or never. @pre `end` is after the current step.
  void end_early(std::size_t id, std::chrono::milliseconds end);

  /// Applies the active faults to healthy conditions.
  conditions current() const;

  /// The faults that have started, in that order.
  std::vector<fault> script() const;

  /// Whether a message could be delayed beyond the fault period.
  bool has_late_delays() const {
    return has_late_delays_;
  }

private:
  struct entry {
    fault planned;
    /// With the nodes that its kind's `target` chose.
    fault resolved = {};
    bool delays = false;
    /// Set once it has started, unless it lasts forever.
    std::optional<std::uint64_t> end_rank = {};
  };

  void begin(std::size_t id);
  void schedule_end(std::size_t id);
  std::chrono::milliseconds end_of(const fault& planned) const;
  /// Returns false if the fault, which is the last active one, must be skipped.
  bool fit_delay(entry& added);
  void log_start(const entry& started, conditions& alone);

  const definition& experiment_;
  sim::stage& stage_;
  run_log& log_;
  const hooks run_;
  const bool fits_delays_;
  const std::uint64_t start_rank_;
  std::vector<entry> entries_;
  /// Ids in the order of their starts.
  std::vector<std::size_t> started_, active_;
  /// Due during the setup.
  std::vector<std::size_t> postponed_;
  bool is_in_setup_ = !experiment_.setup.empty();
  bool has_late_delays_ = false;
};

} // namespace troupe::lab::detail
