#include "actors/mesh/response_forwarder.hpp"

#include "actors/mesh/codec.hpp"
#include "actors/mesh/router.hpp"

#include <caf/make_actor.hpp>
#include <caf/send.hpp>
#include <exception>
#include <utility>

namespace troupe::meshes {

caf::strong_actor_ptr response_forwarder::make(std::shared_ptr<router_inbox> inbox,
                                               handler on_response, std::shared_ptr<delivery> of) {
  auto& system = *inbox->router->home_system;
  caf::actor_config config;
  return caf::make_actor<response_forwarder, caf::strong_actor_ptr>(
    system.next_actor_id(), system.node(), &system, config, std::move(inbox),
    std::move(on_response), std::move(of));
}

response_forwarder::response_forwarder(caf::actor_config& config,
                                       std::shared_ptr<router_inbox> inbox, handler on_response,
                                       std::shared_ptr<delivery> of)
    : monitorable_actor{config}, request{std::move(of)}, inbox_{std::move(inbox)},
      on_response_{std::move(on_response)} {}

response_forwarder::~response_forwarder() {
  // An actor has started, or has finished a request.
  *inbox_->has_progress = true;
  if (is_done_.test())
    return;
  continuation dropped{
    std::bind_front(std::move(on_response_),
                    caf::make_message(unknown_outcome(
                      kv::error_code::other, "the actor dropped the request without a response")))};
  // Unless the actor catches the exception, its text follows, and says more.
  const auto router = caf::actor_cast<router_actor>(inbox_->router);
  if (std::uncaught_exceptions() > 0)
    caf::delayed_anon_send(router, std::chrono::seconds{1}, std::move(dropped));
  else
    caf::anon_send(router, std::move(dropped));
}

void response_forwarder::enqueue(caf::mailbox_element_ptr element, caf::execution_unit* unit) {
  if (!element->mid.is_response() || is_done_.test_and_set())
    return;
  const auto& response = std::as_const(*element).content();
  if (request)
    request->has_succeeded =
      !response.match_elements<caf::error>() || !response.get_as<caf::error>(0);
  // Another system's scheduler must not run the router.
  inbox_->router->enqueue(nullptr, caf::make_message_id(),
                          caf::make_message(continuation{std::bind_front(
                            std::move(on_response_), element->move_content_to_message())}),
                          unit != nullptr && &unit->system() == &home_system() ? unit : nullptr);
}

} // namespace troupe::meshes
