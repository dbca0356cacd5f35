#include "actors/mesh/router_inbox.hpp"

#include "actors/mesh/codec.hpp"
#include "actors/scheduler/callback_actor.hpp"

#include <algorithm>
#include <caf/send.hpp>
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

/// The handler of a proxy.
struct proxy_sender {
  void operator()(auto& element, caf::execution_unit* unit) const {
    if (const auto failure = check_room(*inbox)) {
      if (element.mid.is_request() && element.sender)
        element.sender->enqueue(nullptr, element.mid.response_id(), caf::make_message(failure),
                                nullptr);
      else
        ++inbox->dropped;
      return;
    }
    auto message = serialize(element.move_content_to_message());
    ++inbox->messages;
    inbox->bytes += message.payload.size();
    inbox->router->enqueue(std::move(element.sender), element.mid,
                           caf::make_message(std::move(message)), unit);
  }

  proxied_message serialize(const caf::message& content) const {
    proxied_message message{to, inbox->steady_now(), timeout};
    const auto type = std::ranges::find_if(
      interface->signatures, [&](const signature& each) { return each.request.matches(content); });
    if (auto payload = type != interface->signatures.end() ? encode(content) : std::nullopt) {
      message.type = &*type;
      message.payload = std::move(*payload);
    }
    return message;
  }

  std::shared_ptr<router_inbox> inbox;
  destination to;
  const interface_type* interface;
  std::chrono::milliseconds timeout;
};

} // namespace

void router_inbox::post(std::function<void()> callback) const {
  caf::anon_send(caf::actor_cast<router_actor>(router), continuation{std::move(callback)});
}

caf::strong_actor_ptr make_proxy(const std::shared_ptr<router_inbox>& inbox, destination to,
                                 const interface_type* interface) {
  return make_callback_actor(*inbox->router->home_system,
                             proxy_sender{inbox, std::move(to), interface, inbox->timeout});
}

caf::strong_actor_ptr copy_proxy(const caf::strong_actor_ptr& proxy,
                                 std::chrono::milliseconds timeout) {
  const auto* original =
    proxy ? dynamic_cast<callback_actor<proxy_sender>*>(proxy->get()) : nullptr;
  require(original != nullptr && timeout.count() > 0,
          "with_timeout needs a proxy from a mesh, and a positive timeout");
  auto copy = original->handler();
  copy.timeout = timeout;
  return make_callback_actor(*proxy->home_system, std::move(copy));
}

} // namespace troupe::meshes
