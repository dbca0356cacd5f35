#pragma once

#include "actors/net/resolver.hpp"
#include "apps/troupe-bench/transport/event_loop.hpp"

#include <list>
#include <random>

namespace troupe::bench {

/// An endpoint with the address that has accepted a connection, so a reconnect needs no lookup.
struct resolved_endpoint {
  endpoint name;
  peer::socket_address address;
};

/// Connects to each endpoint once. @throws std::runtime_error
std::vector<resolved_endpoint> resolve(const std::vector<endpoint>& endpoints, nanoseconds timeout);

/// What the channels of a fleet share.
struct channel_group {
  event_loop& loop;
  const settings& chosen;
  std::vector<resolved_endpoint> endpoints;
  std::string first_token;
  nanoseconds max_backoff = std::chrono::seconds{120};
  std::mt19937_64 random{chosen.seed};
  std::uint64_t lost_connections = 0, failed_connects = 0, logins = 0;
  std::string last_failure = {};
};

/// Keeps one connection to one of the endpoints, and never blocks. After a loss it tries each
/// endpoint at once, and then again with gRPC's default backoff and connect timeout.
class failover_channel {
public:
  using message_handler = std::function<void(std::string_view message, instant at)>;
  using end_handler = std::function<void(const stream_end& end, instant at)>;

  /// Channels with consecutive numbers spread evenly over the endpoints, also after a failover.
  failover_channel(channel_group& group, std::uint64_t number);
  failover_channel(const failover_channel&) = delete;
  failover_channel& operator=(const failover_channel&) = delete;

  /// Replaces a failed connection. Returns whether calls can start. Not for use in a handler.
  bool poll(instant now);

  /// Closes the connection as if it was lost. Not for use in a handler.
  void disconnect();

  /// See connection::open. @pre The last poll() returned true.
  connection::stream& open(rpc_method method, std::string_view message, bool last,
                           message_handler on_message, end_handler on_end);

  void send(connection::stream& on, std::string_view message) {
    connection_->send(on, message);
  }

  /// Gets the token for later calls. Without --user, it succeeds at once.
  void log_in(instant now, end_handler on_end);

private:
  struct listener : stream_listener {
    void on_message(std::string_view bytes, instant at) override {
      message(bytes, at);
    }

    void on_end(const stream_end& status, instant at) override {
      std::exchange(end, nullptr)(status, at);
    }

    message_handler message;
    end_handler end; // null once the call has ended
  };

  void connect(instant now);
  void on_connect_failed(instant now);

  channel_group& group_;
  login user_;
  std::vector<const resolved_endpoint*> endpoints_; // the current one first
  connection* connection_ = nullptr;
  std::uint64_t failures_ = 0; // since the last established connection
  instant connect_at_, connect_deadline_;
  std::list<listener> listeners_;
};

} // namespace troupe::bench
