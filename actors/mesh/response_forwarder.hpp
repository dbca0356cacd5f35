#pragma once

#include "actors/mesh/delivery.hpp"
#include "actors/mesh/router_inbox.hpp"

#include <atomic>
#include <caf/message.hpp>
#include <caf/monitorable_actor.hpp>
#include <functional>
#include <memory>

namespace troupe::meshes {

/// The sender of one request to a user's actor. It passes the first response on to the router, or
/// an error if none can come. It has no mailbox, and runs on the responder's thread.
class response_forwarder final : public caf::monitorable_actor {
public:
  using handler = std::function<void(const caf::message&)>;

  /// `on_response` runs in the router.
  static caf::strong_actor_ptr make(std::shared_ptr<router_inbox> inbox, handler on_response,
                                    std::shared_ptr<delivery> of = nullptr);

  response_forwarder(caf::actor_config& config, std::shared_ptr<router_inbox> inbox,
                     handler on_response, std::shared_ptr<delivery> of);
  ~response_forwarder() override;

  void enqueue(caf::mailbox_element_ptr element, caf::execution_unit* unit) override;

  /// Null for a message of the router's own.
  const std::shared_ptr<delivery> request;

private:
  std::shared_ptr<router_inbox> inbox_;
  handler on_response_;
  std::atomic_flag is_done_;
};

} // namespace troupe::meshes
