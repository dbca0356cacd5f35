#include "actors/watch/remote/remote_port.hpp"

#include "actors/net/port/host_and_port.hpp"
#include "actors/peer/peer_system.hpp"
#include "actors/runtime/log/log.hpp"
#include "actors/scheduler/port_system_config.hpp"
#include "actors/scheduler/random_node_id.hpp"
#include "actors/watch/remote/remote_face.hpp"

#include <caf/actor_cast.hpp>
#include <caf/actor_system.hpp>
#include <caf/io/doorman.hpp>
#include <caf/io/middleman.hpp>
#include <caf/scoped_actor.hpp>
#include <caf/send.hpp>
#include <utility>

namespace troupe::watch {

namespace {

void log_failure(const caf::error& reason) {
  if (reason)
    log::error("subscription listener failed; restart the member to serve subscriptions again",
               {{"error", caf::to_string(reason)}});
}

/// Without a random id, a subscriber would confuse two nodes that are both pid 1 in one pod.
struct subscription_port_config : port_system_config {
  subscription_port_config() {
    load<random_node_id>();
  }
};

} // namespace

struct remote_port::parts {
  parts(caf::actor_system& core, remote_context context, const authenticator_config& logins) {
    face =
      system.spawn(face_behavior,
                   face_config{std::make_shared<const remote_context>(std::move(context)), &core});
    face->attach_functor(log_failure);
    authenticator = spawn_authenticator(core, logins, face);
    caf::anon_send(face, authenticate_with{authenticator});
  }

  ~parts() {
    caf::anon_send(face, end_subscriptions{});
    caf::scoped_actor self{system};
    // The face's exit schedules the authenticator on a thread of this system.
    self->wait_for(face, authenticator);
  }

  subscription_port_config config;
  caf::actor_system system{config};
  face_actor face;
  authenticator_actor authenticator;
};

remote_port::remote_port(caf::actor_system& core, remote_context context,
                         const authenticator_config& logins)
    : parts_(std::make_unique<parts>(core, std::move(context), logins)) {}

remote_port::~remote_port() = default;

const authenticator_actor& remote_port::authenticator() const {
  return parts_->authenticator;
}

std::uint16_t remote_port::listen(const std::string& host, std::uint16_t port) {
  auto address = host + " port " + std::to_string(port);
  if (!is_loopback(host))
    throw remote_port_error{
      "failed to listen for subscriptions on " + address
      + ": only loopback addresses are allowed, because this port has no TLS"};
  // As `middleman::publish` does, but with a broker that keeps nothing of former subscribers.
  auto& middleman = parts_->system.middleman();
  auto doorman = middleman.backend().new_tcp_doorman(port, host.c_str(), true);
  if (!doorman)
    throw remote_port_error{"failed to listen for subscriptions on " + address + ": "
                            + parts_->system.render(doorman.error())};
  const auto bound = (*doorman)->port();
  caf::anon_send(middleman.named_broker<peer::peer_broker>(caf::atom("BASPsub")),
                 caf::publish_atom::value, std::move(*doorman), bound,
                 caf::actor_cast<caf::strong_actor_ptr>(parts_->face),
                 parts_->system.message_types(caf::detail::type_list<subscription_face>{}));
  return bound;
}

} // namespace troupe::watch
