#pragma once

#include "actors/mesh/hosted_actor.hpp"
#include "actors/mesh/router_context.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>

namespace troupe::meshes {

/// The requests that the actors of this process are serving. One counts against the limits of
/// `mesh_options` until the actor responds, drops it or ends, so mailboxes are bounded too.
class incoming_calls {
public:
  explicit incoming_calls(router_context& context) : context_{context} {}

  bool empty() const {
    return calls_.empty();
  }

  /// Refuses a request, or passes it to the actor that `receiver` returns. That is null if the
  /// actor cannot be started.
  void serve(link_id link, const frame& request, const interface_type& interface,
             const std::function<std::shared_ptr<hosted_actor>()>& receiver);

  void refuse(link_id link, const frame& request, kv::error_code code,
              const std::string& reason) const;
  void ask_to_retry(link_id link, const frame& request) const;

  /// Sends the actor an exit message once it has no request.
  void stop_when_idle(hosted_actor& actor) const;

  /// Fails the actor's requests with an unknown outcome.
  void fail_all(hosted_actor& actor, kv::error_code code, const std::string& reason);

private:
  /// An actor, and a sequence number.
  using call_id = std::pair<caf::actor_id, std::uint64_t>;

  struct call {
    link_id link;
    std::uint64_t frame_id;
    const signature* type;
    std::size_t payload_bytes;
    std::shared_ptr<hosted_actor> actor;
  };

  void finish(call_id id, const caf::message& response);
  /// Returns the error to send in its place, if there is one.
  caf::error send_result(const call& done, const caf::message& response) const;
  void send_error(link_id link, std::uint64_t frame_id, const caf::error& failure) const;

  router_context& context_;
  std::map<call_id, call> calls_;
  std::uint64_t last_call_ = 0;
  std::size_t payload_bytes_ = 0;
};

} // namespace troupe::meshes
