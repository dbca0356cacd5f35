#pragma once

#include "apps/troupe-lab/cluster/fault.hpp"
#include "apps/troupe-lab/cluster/request_patterns.hpp"
#include "apps/troupe-lab/cluster/stream_listener.hpp"
#include "apps/troupe/tcp_tunnel.hpp"

#include <deque>
#include <thread>
#include <vector>

namespace troupe::lab_cluster {

/// A TCP proxy in front of each member's client port, with a thread of its own. Thread-safe.
class client_proxy {
public:
  enum class mode : std::uint8_t { forward, drop_responses, close };

  /// Selects the connections to close, while the others go on.
  struct cut_rule {
    /// Those that have carried a watch.
    bool watchers = false;
    /// Those that send one of these.
    request_patterns patterns = {};
  };

  /// Of one member. Silent connections do not count.
  struct traffic {
    std::size_t connections = 0;
    std::size_t watchers = 0;
    /// From the clients so far, as the proxy reads them. A refused connection counts as one.
    std::size_t packets = 0;
  };

  /// Listens on consecutive ports, or on free ones if `first_port` is 0. @throws std::system_error
  explicit client_proxy(std::uint16_t first_port);
  ~client_proxy();

  std::vector<std::string> urls() const;

  /// Calls `on_connection` on the proxy's thread, with the member and whether it was reached.
  void start(const std::vector<std::uint16_t>& member_ports,
             const std::function<void(std::size_t, bool)>& on_connection);

  /// Applies to open and new connections, except silent ones. Leaving `drop_responses` closes the
  /// connections. Returns the number of open connections before the change.
  /// @pre `next` is not `drop_responses`, which only `drop_responses_from` sets.
  std::size_t set_mode(mode next);

  /// Sets `drop_responses` when the clients have sent this many more packets, unless `set_mode`
  /// comes first.
  void drop_responses_from(std::size_t packet);

  /// The open connections stay open, but never carry a byte again. Returns their number.
  std::size_t silence();

  /// Replaces the rule, and returns how many connections the earlier one has closed.
  std::size_t set_cut(cut_rule next);

  std::array<traffic, member_count> count_traffic();

private:
  /// Its tunnel owns it.
  struct connection {
    tcp_tunnel* tunnel;
    std::size_t member;
    bool has_watched = false;
    /// The last bytes of the client, in which a pattern may begin.
    std::string tail = {};
  };

  bool connect(stream_listener::socket client, std::size_t member, std::uint16_t port);
  void drop_responses();
  /// Returns false if the connection is to be closed.
  bool inspect(connection& from, std::string_view bytes);

  /// Runs `first` on the proxy's thread, and then `action` for each connection that is open and not
  /// silent. Returns their number.
  std::size_t for_each_connection(
    const std::function<void(connection&)>& action, const std::function<void()>& first = [] {});

  boost::asio::io_context io_;
  std::deque<stream_listener> listeners_;
  /// Only the proxy's thread uses these six.
  mode mode_ = mode::forward;
  std::vector<std::weak_ptr<connection>> connections_;
  cut_rule cut_;
  std::size_t cut_count_ = 0;
  std::size_t packets_until_drop_ = 0;
  std::array<traffic, member_count> totals_;
  std::jthread thread_;
};

} // namespace troupe::lab_cluster
