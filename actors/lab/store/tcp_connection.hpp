#pragma once

#include "actors/lab/store/call_labels.hpp"
#include "actors/lab/store/cluster_log.hpp"
#include "actors/sim/core/network.hpp"

#include <array>
#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace troupe::sim {

class stage;

} // namespace troupe::sim

namespace troupe::lab::detail {

/// The parts of a run that a connection uses until both of its sides are closed.
struct tcp_environment {
  sim::stage& stage;
  sim::network& network;
  cluster_log& log;
};

/// A connection over the simulated network. Each side receives what the other has sent in order and
/// at most once. A lost segment is sent again; if it stays unacknowledged for `user_timeout`, the
/// sender's side closes. Callbacks run between the steps of the stage.
class tcp_connection : public std::enable_shared_from_this<tcp_connection> {
public:
  enum side : std::uint8_t { client, member };

  /// gRPC's keep-alive timeout, which it also sets as TCP_USER_TIMEOUT.
  static constexpr std::chrono::seconds user_timeout{6};

  tcp_connection(tcp_environment on, sim::node_number client_machine,
                 sim::node_number member_machine)
      : on_{on}, ends_{end{client_machine}, end{member_machine}} {}

  virtual ~tcp_connection() = default;

  tcp_connection(const tcp_connection&) = delete;
  tcp_connection& operator=(const tcp_connection&) = delete;

  sim::node_number machine(side at) const {
    return ends_[at].machine;
  }

  bool is_open(side at) const {
    return ends_[at].is_open;
  }

  /// Closes one side, which drops what it still has to send. The other closes when a reset arrives.
  void close(side at, const std::string& reason);

  /// Delivers the segments that have arrived. A paused member receives none until this is called.
  void receive(side at);

protected:
  /// Runs `on_arrival` at the other side. It must not own the connection.
  void send(side from, std::vector<call_label> labels, std::function<void()> on_arrival);

  /// Runs `work` after `delay` of true time, and keeps the connection until then.
  void after(sim::sim_time delay, std::function<void()> work);

  virtual void on_closed(side at, const std::string& reason) = 0;

  const cluster_log& log() const {
    return on_.log;
  }

private:
  struct segment {
    std::vector<call_label> labels;
    std::function<void()> on_arrival;
    /// Of the copy that has arrived. Empty until then.
    std::optional<sim::sim_time> sent_at = {};
  };

  struct end {
    sim::node_number machine;
    bool is_open = true;
    /// What this side has sent and the other has not received, by sequence number. Only the flow
    /// control of the calls bounds it.
    std::map<std::uint64_t, segment> in_flight = {};
    std::uint64_t sent = 0;
  };

  static side other(side of) {
    return of == client ? member : client;
  }

  void transmit(side from, std::uint64_t sequence, sim::sim_time first_sent, sim::sim_time backoff);
  void arrive(side from, std::uint64_t sequence, sim::sim_time sent);
  void send_reset(side from, sim::sim_time backoff);
  /// An empty `loss` records a delivery.
  void record(side from, const std::vector<call_label>& labels, sim::sim_time sent,
              const std::string& loss);

  tcp_environment on_;
  std::array<end, 2> ends_;
};

} // namespace troupe::lab::detail
