#pragma once

#include "actors/lab/store/tcp_connection.hpp"
#include "actors/node/embedded/edge.hpp"
#include "actors/node/embedded/port.hpp"

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

namespace troupe::sim {

class cluster;

} // namespace troupe::sim

namespace troupe::lab::detail {

/// Carries the calls of one client to one member, with gRPC's handshake and pings. The client's
/// side is an embedded edge, whose batches and answers cross the network:
///
///   embedded channel -> edge ---call_batch---> member's service actor
///                            <--rpc_answers---
class client_connection final : public tcp_connection {
public:
  /// `id` is the `call_id::connection` of its calls at the member.
  client_connection(tcp_environment on, sim::cluster& cluster, std::uint64_t id,
                    sim::node_number client_machine, sim::node_number member_machine)
      : tcp_connection{on, client_machine, member_machine}, cluster_{cluster}, id_{id} {}

  /// Starts the handshake, and opens `port` when it succeeds.
  void dial(std::shared_ptr<embedded::port> port);

  /// Whether the handshake has succeeded. The connection may have closed since.
  bool was_established() const {
    return edge_ != nullptr;
  }

  /// Why the client's side has closed.
  const std::string& problem() const {
    return problem_;
  }

  /// Sends a member's answers to the client.
  void answer(std::vector<rpc_answer> answers);

private:
  void establish(embedded::port& port);
  void ping_later();
  void send_calls(call_batch batch);
  void serve_calls(std::vector<call_event> events);
  void deliver_answers(std::vector<rpc_answer> answers);
  void on_closed(side at, const std::string& reason) override;

  sim::cluster& cluster_;
  const std::uint64_t id_;

  // The client's side.
  std::shared_ptr<embedded::edge> edge_;
  /// The calls that were sent and have not ended, by `call_id::stream`.
  std::map<std::int32_t, call_id> sent_calls_;
  bool awaits_pong_ = false;
  std::string problem_;

  // The member's side.
  std::map<std::int32_t, rpc_method> served_calls_;
};

} // namespace troupe::lab::detail
