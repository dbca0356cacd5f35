#pragma once

#include <chrono>
#include <cstddef>
#include <filesystem>
#include <functional>
#include <memory>
#include <stdexcept>
#include <string>
#include <troupe/client.hpp>
#include <troupe/node.hpp>
#include <vector>

namespace troupe {

struct cluster_options {
  /// From 1 to 15.
  std::size_t members = 3;

  /// Where the cluster creates its temporary directory. Empty: the system's temporary directory.
  std::filesystem::path parent_dir = {};

  /// How long `launch` and `leader` wait.
  std::chrono::milliseconds timeout = std::chrono::seconds{30};

  /// Adjusts a member's configuration before each of its launches. It arrives with an election
  /// timeout of 500 ms and a memory budget of 64 MiB. The data directory and the first client and
  /// peer port must stay. The cluster then sets the advertised URLs and `initial_cluster`, with
  /// https where TLS is configured. Do not call the cluster from here.
  std::function<void(std::size_t member, node_config& config)> configure = {};

  /// Empty, or one URL per member, which the member list then shows instead of its own. For a proxy
  /// in front of each member.
  std::vector<std::string> advertise_client_urls = {};
};

/// A member has failed, or no leader was elected in time.
class cluster_error : public std::runtime_error {
public:
  using std::runtime_error::runtime_error;
};

/// A cluster in this process, for tests. Its members are real nodes on free loopback ports, with
/// data directories that are removed when the cluster is destroyed.
///
///     auto cluster = troupe::cluster::launch(3);
///     auto client = cluster->connect();
///     cluster->stop(cluster->leader());
///     client.put("key", "value");
///
/// Members are numbered from 0. A number that is too large throws `std::out_of_range`. After a
/// fatal failure of a member, `member`, `connect` and `leader` throw `cluster_error` with the
/// reason until that member is stopped or restarted. Thread-safe.
class cluster {
public:
  /// Returns once every member knows the leader.
  /// @throws std::invalid_argument for bad options, launch_error if a member cannot start, and
  /// cluster_error if the members are not ready in time.
  static std::unique_ptr<cluster> launch(std::size_t members);
  static std::unique_ptr<cluster> launch(cluster_options options);

  ~cluster();

  cluster(const cluster&) = delete;
  cluster& operator=(const cluster&) = delete;

  /// Returns the number of members, including stopped ones.
  std::size_t size() const;

  bool is_running(std::size_t index) const;

  /// Returns a member's node, which is valid until the member is stopped or restarted.
  /// @throws std::logic_error if the member is stopped.
  node& member(std::size_t index) const;

  /// Returns the id of a member, also of a stopped one.
  member_id id(std::size_t index) const;

  /// Returns one client URL per member, for gRPC and HTTP clients. A restart keeps the URL.
  std::vector<std::string> endpoints() const;

  /// Returns an embedded client (see `node::connect`) that fails over between all members. It keeps
  /// working across stops and restarts.
  client connect(const client_options& options = {}) const;

  /// Returns an embedded client of one member. Its calls fail while that member is stopped.
  client connect(std::size_t index, const client_options& options = {}) const;

  /// Waits until a member leads and a quorum confirms it, and returns that member's number. So it
  /// never returns a leader that a partition has cut off.
  /// @throws cluster_error after `cluster_options::timeout`.
  std::size_t leader() const;

  /// Stops a member without a transfer of leadership, and keeps its data. Does nothing if the
  /// member is stopped.
  void stop(std::size_t index);

  /// Stops a member if it runs, and launches it with its data and ports. It does not wait for the
  /// member to catch up; `node::await_ready` does.
  /// @throws launch_error, and then the member is stopped.
  void restart(std::size_t index);

  /// Closes all peer connections between `group` and the other members, and prevents new ones, also
  /// after a restart. Clients still reach every member. Replaces an earlier partition.
  /// @throws std::invalid_argument if `group` is empty or has all members.
  void partition(const std::vector<std::size_t>& group);

  /// Ends the partition, if there is one.
  void heal();

private:
  struct impl;
  explicit cluster(std::unique_ptr<impl> state);

  std::unique_ptr<impl> impl_;
};

} // namespace troupe
