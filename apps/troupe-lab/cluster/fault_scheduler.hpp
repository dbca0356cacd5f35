#pragma once

#include "apps/troupe-lab/cluster/faulty_cluster.hpp"

#include <atomic>

namespace troupe::lab_cluster {

/// Owns a cluster, and gives it the faults of a script and those that a test asks for, one at a
/// time. Thread-safe.
class fault_scheduler {
public:
  struct summary {
    /// The faults of the script that have begun.
    fault_script scripted;
    /// Of all faults that have begun.
    std::vector<fault_outcome> outcomes;
    bool was_connected = false;
    /// `calm` was called twice without a fault or `resume` between.
    bool was_calm_twice = false;

    /// Adds that of another cluster with the same script.
    void merge(const summary& other);
  };

  fault_scheduler(fault_script script, const cluster_settings& settings, run_log& log);

  std::vector<std::string> endpoints() const {
    return cluster_.endpoints();
  }

  /// Returns what the fault hit, once it has ended. @throws cluster_error
  std::string inject(const fault& one);

  /// Ends the script, and waits until its current fault has ended. @throws cluster_error
  void calm();

  /// Starts the script from its beginning. Its clock waits for the first connection, so a program
  /// may compile first. @throws cluster_error
  void resume();

  /// Ends the script and stops the members; or starts the members again. @throws cluster_error
  void set_suspended(bool is_suspended);

  /// Returns how long the faults have lasted so far. A long one counts twice, because a client's
  /// backoff may have grown about as long.
  milliseconds outage() const;

  /// Ends all faults. @throws cluster_error if one has failed, or a member does not serve.
  summary finish();

  bool was_connected() const {
    return was_connected_;
  }

  bool has_failed() const {
    return has_failed_;
  }

private:
  void run(const std::stop_token& stop);
  /// @pre `script_mutex_` is held.
  void stop_script();

  /// @pre `mutex_` is held.
  std::string inject_locked(const fault& one, const std::stop_token& stop);
  void throw_if_failed() const;

  const fault_script script_;
  std::atomic<bool> was_connected_ = false;
  /// Guards the two members below. The current fault's start is `max` while there is none.
  mutable std::mutex outage_mutex_;
  milliseconds past_outage_{};
  std::chrono::steady_clock::time_point fault_start_ = std::chrono::steady_clock::time_point::max();
  std::atomic<bool> has_failed_ = false;
  std::stop_source finished_;
  /// Held during a fault. Guards the five members below.
  std::mutex mutex_;
  faulty_cluster cluster_;
  summary summary_;
  std::string failure_;
  bool is_calm_ = false;
  bool is_suspended_ = false;
  /// Guards the thread's handle.
  std::mutex script_mutex_;
  std::jthread script_thread_;
};

} // namespace troupe::lab_cluster
