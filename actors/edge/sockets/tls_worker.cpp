#include "actors/edge/sockets/tls_worker.hpp"

#include "actors/runtime/failure/failure.hpp"
#include "actors/scheduler/blocking_pool.hpp"

#include <caf/actor_system.hpp>
#include <caf/send.hpp>
#include <caf/stateful_actor.hpp>
#include <caf/typed_event_based_actor.hpp>
#include <utility>

namespace troupe {

namespace {

struct tls_worker_state {
  tls_worker_state() = default;

  /// Weak, because the edge holds the worker.
  caf::actor_addr edge;
  /// While there are any, one `run_next_step` is in the mailbox.
  std::vector<handshake_step> waiting;
};

tls_worker::behavior_type run_tls_worker(tls_worker::stateful_pointer<tls_worker_state> self,
                                         const caf::actor_addr& owner,
                                         const std::shared_ptr<tls::tls_context>& context) {
  self->set_exception_handler(failure_of);
  self->state.edge = owner;
  return {
    [self](handshake_step& step) {
      if (self->state.waiting.empty())
        caf::anon_send(tls_worker{self}, run_next_step{});
      self->state.waiting.push_back(std::move(step));
    },
    [self, context](run_next_step) {
      auto step = take_most_urgent(self->state.waiting);
      step.run(*context);
      caf::anon_send(caf::actor_cast<caf::actor>(self->state.edge), std::move(step));
      if (!self->state.waiting.empty())
        caf::anon_send(tls_worker{self}, run_next_step{});
    },
    [context](check_certificates) { context->maintain(); },
  };
}

} // namespace

std::vector<tls_worker> spawn_tls_workers(const caf::actor& edge, std::size_t count,
                                          const std::shared_ptr<tls::tls_context>& context) {
  const auto pool = std::make_shared<blocking_pool>(edge->home_system());
  std::vector<tls_worker> workers(count);
  for (auto& worker : workers)
    worker = pool->spawn(run_tls_worker, edge.address(), context);
  return workers;
}

} // namespace troupe
