#include "actors/edge/sockets/tls_worker.hpp"

#include "actors/runtime/failure/failure.hpp"

#include <caf/actor_system.hpp>
#include <caf/typed_event_based_actor.hpp>
#include <utility>

namespace troupe {

namespace {

tls_worker::behavior_type run_tls_worker(tls_worker::pointer self,
                                         const std::shared_ptr<tls::tls_context>& context) {
  self->set_exception_handler(failure_of);
  return {
    [context](handshake_step& step) {
      step.run(*context);
      return std::move(step);
    },
    [context](check_certificates) { context->maintain(); },
  };
}

} // namespace

tls_worker spawn_tls_worker(caf::actor_system& system, std::shared_ptr<tls::tls_context> context) {
  return system.spawn(run_tls_worker, std::move(context));
}

} // namespace troupe
