#pragma once

#include "apps/troupe-lab/cluster/fault_scheduler.hpp"

#include <atomic>
#include <condition_variable>
#include <filesystem>
#include <list>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <vector>

namespace troupe::lab_cluster {

/// The clusters of one run: that of $ETCD_ENDPOINTS, and one for each store that the program starts
/// as `etcd`. Each runs the script on its own clock. Thread-safe.
class cluster_set {
public:
  cluster_set(fault_script script, std::uint16_t first_port, bool serves_v2, run_log& log);

  std::vector<std::string> endpoints() const {
    return main_->endpoints();
  }

  /// Finds or launches the cluster of an `etcd` with these settings, and calls `serve` with the URL
  /// of a member. `serve` must return once that process has closed `connection`. A cluster is
  /// suspended while it has no process. @throws std::exception
  void attach(const node_config& wanted, int connection,
              const std::function<void(const std::string&)>& serve);

  /// As in `fault_scheduler`, for all clusters. `calm` also applies to later ones.
  std::string inject(const fault& one);
  void calm();
  void resume();
  milliseconds outage() const;
  fault_scheduler::summary finish();
  bool has_failed() const;

private:
  using scheduler_ptr = std::shared_ptr<fault_scheduler>;

  /// The `etcd` processes that were started as one cluster, and their restarts.
  struct started_cluster {
    /// Its data directories have a file of this name, in place of data.
    std::string marker;
    std::vector<founding_member> founders;
    std::string token;
    /// Guards the next five members.
    std::mutex mutex = {};
    /// The first advertised URL of each process that has come, by name.
    std::map<std::string, std::string> urls = {};
    std::condition_variable has_new_url = {};
    std::size_t running = 0;
    /// Of the process that has launched or resumed it.
    std::shared_ptr<node_config> settings = std::make_shared<node_config>();
    /// Null until the launch has succeeded. Writers also hold the set's mutex.
    scheduler_ptr faults = nullptr;
    /// The set's mutex guards these two.
    std::map<int, std::filesystem::path> data_dirs_by_connection = {};
    std::set<std::filesystem::path> data_dirs = {};
  };

  using started_ptr = std::shared_ptr<started_cluster>;

  started_ptr find_or_add(const node_config& wanted, int connection);
  /// Whether a process has ended and is still attached. @pre `mutex_` is held.
  bool has_ended_process() const;
  /// Frees the clusters that nothing can return to.
  void retire_deleted();
  cluster_settings settings_for(const started_cluster& of) const;
  std::vector<scheduler_ptr> all() const;

  const fault_script script_;
  const bool serves_v2_;
  run_log& log_;
  const scheduler_ptr main_;
  std::atomic<bool> is_calm_ = false;
  /// Guards the members below.
  mutable std::mutex mutex_;
  std::condition_variable has_detached_;
  std::list<started_ptr> started_;
  fault_scheduler::summary retired_;
  milliseconds retired_outage_{};
};

} // namespace troupe::lab_cluster
