#pragma once

#include "apps/troupe-lab/cluster/cluster_set.hpp"
#include "apps/troupe-lab/cluster/stream_listener.hpp"
#include "storage/fs/temporary_directory.hpp"

#include <future>
#include <list>
#include <mutex>
#include <string>
#include <thread>

namespace troupe::lab_cluster {

/// Provides a program called `etcd`, and gives each of its processes a cluster. See stand_in.hpp.
class stand_in_server {
public:
  /// @throws std::exception
  explicit stand_in_server(cluster_set& clusters);

  /// @pre the processes have ended.
  ~stand_in_server();

  /// Returns the directory to put on the PATH.
  std::string program_directory() const;

private:
  /// Returns when the process has ended.
  void serve(stream_listener::socket& process);
  node_config read_settings(const std::string& request);

  cluster_set& clusters_;
  const temporary_directory directory_;
  /// Held while the working directory is a process's.
  std::mutex directory_mutex_;
  boost::asio::io_context io_;
  stream_listener listener_;
  /// Only `thread_` uses it. Each destructor joins a thread.
  std::list<std::future<void>> sessions_;
  std::jthread thread_;
};

} // namespace troupe::lab_cluster
