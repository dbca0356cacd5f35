#pragma once

#include "apps/troupe-lab/cluster/loopback_listener.hpp"
#include "apps/troupe/tcp_tunnel.hpp"

#include <atomic>
#include <deque>
#include <thread>
#include <vector>

namespace troupe::lab_cluster {

/// A TCP proxy in front of each member's client port, with a thread of its own. Thread-safe.
class client_proxy {
public:
  enum class mode : std::uint8_t { forward, drop_responses, close };

  /// Listens on consecutive ports, or on free ones if `first_port` is 0. @throws std::system_error
  explicit client_proxy(std::uint16_t first_port);
  ~client_proxy();

  std::vector<std::string> urls() const;

  /// Calls `on_connection` on the proxy's thread, with the member and whether it was reached.
  void start(const std::vector<std::uint16_t>& member_ports,
             const std::function<void(std::size_t, bool)>& on_connection);

  /// Applies to open and new connections, except silent ones. Leaving `drop_responses` closes the
  /// connections. Returns the number of open connections before the change.
  std::size_t set_mode(mode next);

  /// The open connections stay open, but never carry a byte again. Returns their number.
  std::size_t silence();

private:
  bool connect(loopback_listener::tcp::socket client, std::uint16_t port);

  /// Runs `action` on the proxy's thread for each connection that is open and not silent.
  std::size_t for_each_tunnel(const std::function<void(tcp_tunnel&)>& action);

  boost::asio::io_context io_;
  std::deque<loopback_listener> listeners_;
  std::vector<std::weak_ptr<tcp_tunnel>> tunnels_;
  std::atomic<mode> mode_ = mode::forward;
  std::jthread thread_;
};

} // namespace troupe::lab_cluster
