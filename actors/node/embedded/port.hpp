#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <mutex>

namespace troupe::embedded {

class edge;

/// Why a port takes no calls.
enum class outage : std::uint8_t {
  stopped,
  restarting,
  quarantined,
  /// Stopped, and no other node will use the port.
  gone,
};

/// The address of a member for clients in this process. It leads to the member's current edge, and
/// may outlive the node or pass to its successor. Thread-safe.
class port {
public:
  struct status {
    /// Null if the port takes no calls.
    std::shared_ptr<edge> current;
    outage reason = outage::stopped;
  };

  status look_up() const;

  /// Sets whether another node may use the port after the current one has stopped. False at first.
  void expect_successor(bool expected);

  void open(std::shared_ptr<edge> current);

  /// Refuses new calls. Open calls continue.
  void refuse(outage reason);

  /// Closes the current edge, if there is one. See `edge::close`.
  void close(std::chrono::steady_clock::time_point deadline);

private:
  mutable std::mutex mutex_;
  status status_;
  bool expects_successor_ = false;
};

} // namespace troupe::embedded
