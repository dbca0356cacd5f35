#pragma once

#include <atomic>
#include <caf/message.hpp>
#include <caf/monitorable_actor.hpp>
#include <cstdint>
#include <functional>

namespace troupe::meshes {

/// The sender of one request to a user's actor. It passes the first response on to the router, or
/// an error if none can come. It has no mailbox, and runs on the responder's thread.
class response_forwarder final : public caf::monitorable_actor {
public:
  using handler = std::function<void(const caf::message&)>;

  /// `on_response` runs in `router`.
  static caf::strong_actor_ptr make(caf::strong_actor_ptr router, handler on_response,
                                    std::uint32_t request_depth = 0);

  response_forwarder(caf::actor_config& config, caf::strong_actor_ptr router, handler on_response,
                     std::uint32_t request_depth);
  ~response_forwarder() override;

  void enqueue(caf::mailbox_element_ptr element, caf::execution_unit* unit) override;

  /// `frame::depth` of the request, for an actor that delegates it.
  const std::uint32_t depth;

private:
  caf::strong_actor_ptr router_;
  handler on_response_;
  std::atomic_flag is_done_;
};

} // namespace troupe::meshes
