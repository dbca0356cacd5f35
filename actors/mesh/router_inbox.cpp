#include "actors/mesh/router_inbox.hpp"

#include "actors/mesh/codec.hpp"
#include "actors/scheduler/callback_actor.hpp"

#include <algorithm>
#include <utility>

namespace troupe::meshes {

namespace {

caf::error check_room(const router_inbox& inbox) {
  if (inbox.is_closed)
    return refusal(kv::error_code::canceled, "this process has left the mesh");
  if (inbox.messages >= inbox.max_messages || inbox.bytes >= inbox.max_bytes)
    return refusal(kv::error_code::overloaded, "this process sends faster than its mesh can route");
  return {};
}

proxied_message serialize_for(const destination& to, const interface_type& interface,
                              const caf::message& content) {
  const auto type = std::ranges::find_if(
    interface.signatures, [&](const signature& each) { return each.request.matches(content); });
  auto payload = type != interface.signatures.end() ? encode(content) : std::nullopt;
  return payload ? proxied_message{to, &*type, std::move(*payload)} : proxied_message{to};
}

} // namespace

caf::strong_actor_ptr make_proxy(const std::shared_ptr<router_inbox>& inbox, destination to,
                                 const interface_type* interface) {
  auto forward = [inbox, to = std::move(to), interface](auto& element, caf::execution_unit* unit) {
    if (const auto failure = check_room(*inbox)) {
      if (element.mid.is_request() && element.sender)
        element.sender->enqueue(nullptr, element.mid.response_id(), caf::make_message(failure),
                                nullptr);
      else
        ++inbox->dropped;
      return;
    }
    auto message = serialize_for(to, *interface, element.move_content_to_message());
    ++inbox->messages;
    inbox->bytes += message.payload.size();
    inbox->router->enqueue(std::move(element.sender), element.mid,
                           caf::make_message(std::move(message)), unit);
  };
  return make_callback_actor(*inbox->router->home_system, std::move(forward));
}

} // namespace troupe::meshes
