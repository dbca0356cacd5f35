#pragma once

#include "apps/troupe-lab/cluster/cluster_set.hpp"

namespace troupe::lab_cluster {

/// Serves POST of `/faults/KIND?FIELDS`, `/calm` and `/resume` on a thread of its own, one call at
/// a time.
class control_server {
public:
  /// @throws std::system_error
  control_server(std::uint16_t port, cluster_set& faults);
  ~control_server();

  std::string url() const {
    return listener_.loopback_url();
  }

private:
  boost::asio::io_context io_;
  stream_listener listener_;
  std::jthread thread_;
};

} // namespace troupe::lab_cluster
