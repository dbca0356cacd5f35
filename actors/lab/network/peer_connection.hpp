#pragma once

#include "actors/lab/network/event_log.hpp"
#include "actors/net/dialer.hpp"

#include <caf/actor.hpp>
#include <caf/message.hpp>
#include <condition_variable>
#include <cstddef>
#include <deque>
#include <memory>
#include <mutex>
#include <stop_token>
#include <string>
#include <thread>

namespace troupe::lab::detail {

struct peer_description {
  std::string name;
  /// What its gateway must answer to `identify_atom`.
  std::string identity;
  host_and_port address;
};

/// Keeps a connection to another node's gateway, on a thread of its own. Thread-safe.
///
/// It opens the socket itself and hands it to CAF's BASP broker. `middleman::remote_actor` has no
/// timeout, and one unreachable peer would block it for all others.
class peer_connection {
public:
  peer_connection(caf::actor_system& system, caf::actor broker, peer_description peer,
                  event_log& log);

  /// Never blocks. Without a connection, the message waits in the backlog.
  void send(caf::message message);

  /// Makes the thread end soon. The destructor waits for it.
  void request_stop() {
    thread_.request_stop();
  }

private:
  /// Beyond this, the oldest message is dropped.
  static constexpr std::size_t max_backlog = 1024;

  /// Shared with the gateway's proxy, which may outlive the connection.
  struct shared_state {
    std::mutex mutex;
    std::condition_variable_any changed;
    /// Null while there is no connection.
    caf::actor gateway;
    std::deque<caf::message> backlog;
  };

  void run(const std::stop_token& stop);

  /// Returns the peer's gateway, or null after reporting why not.
  caf::actor connect();

  /// Prints the peer's status if it has changed.
  void report(std::string_view kind, const std::string& status);

  caf::actor_system& system_;
  const caf::actor broker_;
  const peer_description peer_;
  event_log& log_;
  peer::dialer dialer_;
  std::string status_;
  const std::shared_ptr<shared_state> state_ = std::make_shared<shared_state>();
  std::jthread thread_;
};

} // namespace troupe::lab::detail
