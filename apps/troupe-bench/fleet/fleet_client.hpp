#pragma once

#include "apps/troupe-bench/figures/report.hpp"
#include "apps/troupe-bench/fleet/failover_channel.hpp"
#include "apps/troupe-bench/fleet/fleet_keys.hpp"
#include "apps/troupe-bench/load/version_checker.hpp"

namespace troupe::bench {

/// The state that all clients of a fleet share, and their totals.
struct fleet_state {
  channel_group channels;
  fleet_keys keys;
  /// The revision from which new watches start.
  std::int64_t first_revision = 0;
  decoder responses = {};
  event_counts events = {};
  /// The server responded that the lease does not exist.
  std::uint64_t expired_leases = 0;
  /// No response arrived for a whole TTL, after which clientv3 stops renewing.
  std::uint64_t abandoned_leases = 0;
  /// Why clients stopped watching: a canceled watch, or an error that clientv3 does not retry.
  load_result halts = {};
};

/// A client with a watch stream and a keep-alive stream, which it reopens by the rules of etcd's
/// clientv3. The first streams use the fleet's token, and every later one logs in.
class fleet_client {
public:
  fleet_client(fleet_state& fleet, std::uint64_t number);

  /// Starts what is due: a reconnect, a login, a stream or a keep-alive.
  void poll(instant now);

  void disconnect() {
    channel_.disconnect();
  }

  /// Keeps the lease alive from `start` on.
  void hold_lease(std::int64_t id, instant start);
  /// Sends a keep-alive at the next poll, for lease_checked().
  void check_lease();

  // A client that has stopped watching satisfies the next three, so that the run can end.

  /// Whether the server has created all watches on the current stream.
  bool watching() const;
  /// Whether each watch has received an event.
  bool has_events() const;
  /// Whether each watch has received the marker.
  bool current() const;

  /// Whether the keep-alive stream is open, or the lease is lost.
  bool renewing() const;
  /// Whether the lease was renewed since hold_lease() and check_lease(), or is lost.
  bool lease_checked() const;

private:
  struct watch {
    std::uint64_t range;
    version_checker checker;
    std::int64_t next_revision;
    bool has_marker = false;
  };

  /// One of the two streams.
  struct stream_slot {
    rpc_method method;
    void (fleet_client::*on_message)(std::string_view, instant);
    void (fleet_client::*on_end)(const stream_end&, instant); // also of a failed login
    instant open_at = instant::max();
    bool logged_in = true;
    connection::stream* stream = nullptr;
  };

  /// Logs in or opens the stream, if that is due. Returns whether it has opened the stream.
  bool reopen(stream_slot& slot, instant now);
  void create_next_watch();
  void on_watch_response(std::string_view message, instant at);
  void on_watch_end(const stream_end& end, instant at);
  void halt(const std::string& reason);
  void on_keep_alive_response(std::string_view message, instant at);
  void on_keep_alive_end(const stream_end& end, instant at);

  fleet_state& fleet_;
  failover_channel channel_;

  stream_slot watch_{
    rpc_method::watch_watch, &fleet_client::on_watch_response, &fleet_client::on_watch_end, {}};
  std::vector<watch> watches_; // by watch id
  std::size_t created_ = 0;
  bool halted_ = false;

  stream_slot keep_alive_{rpc_method::lease_keep_alive, &fleet_client::on_keep_alive_response,
                          &fleet_client::on_keep_alive_end};
  std::int64_t lease_ = 0; // 0 once it is lost
  instant lease_tick_, renew_at_, lease_deadline_;
  bool renewed_ = false;
};

} // namespace troupe::bench
