#pragma once

#include "apps/troupe-lab/cluster/faulty_cluster.hpp"

namespace troupe::lab_cluster {

/// Owns a cluster, and gives it the faults of a script and those that a test asks for, one at a
/// time. Thread-safe.
class fault_scheduler {
public:
  struct summary {
    /// The faults of the script that have begun.
    fault_script scripted;
    /// Of all faults that have begun.
    std::vector<fault_kind> kinds;
    bool was_connected = false;
  };

  /// The script's clock starts with the first connection, so a program may compile first.
  fault_scheduler(fault_script script, std::uint16_t first_port, run_log& log);

  std::vector<std::string> endpoints() const {
    return cluster_.endpoints();
  }

  /// Returns what the fault hit, once it has ended. @throws cluster_error
  std::string inject(const fault& one);

  /// Ends the script, and waits until its current fault has ended. @throws cluster_error
  void calm();

  /// Ends all faults. @throws cluster_error if one has failed, or a member does not serve.
  summary finish();

  bool has_failed() const {
    return has_failed_;
  }

private:
  void run(const fault_script& script, const std::stop_token& stop);

  /// @pre `mutex_` is held.
  std::string inject_locked(const fault& one, const std::stop_token& stop);
  void throw_if_failed() const;

  std::atomic<bool> was_connected_ = false;
  std::atomic<bool> has_failed_ = false;
  std::stop_source finished_;
  /// Held during a fault. Guards the three members below.
  std::mutex mutex_;
  faulty_cluster cluster_;
  summary summary_;
  std::string failure_;
  std::jthread script_thread_;
};

} // namespace troupe::lab_cluster
