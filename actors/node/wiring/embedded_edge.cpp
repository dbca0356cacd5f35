#include "actors/node/wiring/embedded_edge.hpp"

#include "actors/node/config/message_limit.hpp"
#include "actors/node/wiring/core_settings.hpp"

#include <caf/actor_cast.hpp>
#include <caf/actor_config.hpp>
#include <caf/mailbox_element.hpp>
#include <caf/make_actor.hpp>
#include <caf/monitorable_actor.hpp>
#include <caf/send.hpp>
#include <utility>

namespace troupe {

namespace {

/// The edge's handle for the actors that answer. It has no mailbox: the sender's thread delivers
/// the answers, so a response wakes only the client's loop.
class answer_receiver final : public caf::monitorable_actor {
public:
  answer_receiver(caf::actor_config& config, std::shared_ptr<embedded::edge> to)
      : caf::monitorable_actor(config), edge_(std::move(to)) {}

  void enqueue(caf::mailbox_element_ptr element, caf::execution_unit*) override {
    if (auto& content = element->content(); content.match_elements<rpc_answers>())
      edge_->deliver(std::move(content.get_mutable_as<rpc_answers>(0).answers));
  }

private:
  std::shared_ptr<embedded::edge> edge_;
};

} // namespace

std::shared_ptr<embedded::edge>
open_embedded_edge(caf::actor_system& system, const node_config& config, const core_actors& actors,
                   metrics::node_metrics& metrics, std::shared_ptr<const clock> time) {
  embedded::edge_settings settings{
    .number = embedded_edge,
    .limits = {.max_message_bytes = max_client_message_bytes(config.max_request_bytes),
               .slow_call_duration = config.warning_unary_request_duration},
    .time = std::move(time),
    .output = actors.output,
    .counters = metrics.add_caller()};
  settings.limits.max_stream_unsent_bytes += 2 * large_request_allowance(config.max_request_bytes);
  auto result = std::make_shared<embedded::edge>(
    std::move(settings),
    [service = actors.service](call_batch&& batch) { caf::anon_send(service, std::move(batch)); });
  caf::actor_config receiver_config;
  const auto receiver = caf::make_actor<answer_receiver, caf::strong_actor_ptr>(
    system.next_actor_id(), system.node(), &system, receiver_config, result);
  actors.introduce({embedded_edge, caf::actor_cast<service::edge_face>(receiver)});
  // After a fatal failure, open calls would otherwise wait for their deadlines.
  caf::actor_cast<caf::abstract_actor*>(actors.service)
    ->attach_functor([weak = std::weak_ptr{result}](const caf::error&) {
      if (const auto edge = weak.lock())
        edge->close();
    });
  return result;
}

} // namespace troupe
