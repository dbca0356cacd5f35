#include "actors/relay/relay_service.hpp"

#include "actors/grpc/status_table.hpp"
#include "actors/relay/relay_path.hpp"
#include "actors/runtime/failure/failure.hpp"

#include <algorithm>
#include <caf/send.hpp>
#include <utility>

namespace troupe::relays {

namespace {

using relay_service_pointer = relay_service_actor::stateful_pointer<relay_service_state>;

void carry_out(relay_service_pointer self, relay_output&& out) {
  if (!out.watches.empty())
    self->send(self->state.watches, call_batch{std::move(out.watches)});
  if (!out.reads.empty())
    self->send(self->state.host->cache, call_batch{std::move(out.reads)});
  if (!out.keep_alives.empty())
    self->send(self->state.host->keep_alives, call_batch{std::move(out.keep_alives)});
  if (!out.forwarded.empty())
    self->state.host->forward(std::move(out.forwarded));
  self->state.router.send(std::move(out.answers));
}

/// Returns whether the relay is healthy.
bool update_health(relay_service_pointer self) {
  auto problem = self->state.host->feed_problem();
  const bool has_watches = static_cast<bool>(self->state.watches);
  const bool healthy = problem.empty() && has_watches;
  relay_output out;
  self->state.host->core.set_state(std::move(problem), has_watches, out);
  carry_out(self, std::move(out));
  return healthy;
}

void on_start(relay_service_pointer self, const start_watches& start) {
  auto& state = self->state;
  state.vital = {start.host->hub.address(), start.host->history.address()};
  state.watches = self->spawn<caf::linked>(watch::watch_service_behavior, start.host);
  for (const auto& actor : state.vital)
    self->monitor(actor);
  for (const auto& edge : state.edges)
    self->send(state.watches, edge);
  self->send(state.watches, state.leadership);
  update_health(self);
}

// On any code but UNAVAILABLE and INTERNAL, clientv3 does not resume in the other history.
void on_end(relay_service_pointer self, const end_watches& end) {
  auto& state = self->state;
  state.vital.clear();
  if (const auto watches = std::exchange(state.watches, nullptr)) {
    auto status = refuse_with({}, errc::unhealthy, std::string{relay_error_prefix} + end.reason);
    status.grpc_status = static_cast<std::uint8_t>(grpc_code::failed_precondition);
    self->unlink_from(watches);
    self->send(watches, watch::end_service{std::move(status)});
  }
  update_health(self);
}

} // namespace

relay_service_actor::behavior_type
relay_service_behavior(relay_service_pointer self,
                       const std::shared_ptr<relay_service_host>& host) {
  self->set_exception_handler(failure_of);
  self->set_down_handler([self](const caf::down_msg& down) {
    if (std::ranges::count(self->state.vital, down.source) > 0)
      self->quit(down.reason ? down.reason : caf::make_error(errc::internal));
  });
  self->state.host = host;
  return {
    [=](call_batch& batch) {
      relay_output out;
      for (auto& event : batch.events)
        self->state.host->core.on(std::move(event), out);
      carry_out(self, std::move(out));
    },
    [=](const start_watches& start) { on_start(self, start); },
    [=](const end_watches& end) { on_end(self, end); },
    [=](watch::end_relay_streams end) {
      if (self->state.watches)
        self->send(self->state.watches, end);
    },
    [=](const raft_status& status) {
      self->state.leadership = status;
      if (self->state.watches)
        self->send(self->state.watches, status);
      update_health(self);
    },
    [=](const tick&) {
      if (self->state.watches)
        self->send(self->state.watches, tick{});
      update_health(self);
    },
    [=](const service::edge_joined& edge) {
      self->state.router.add(edge);
      self->state.edges.push_back(edge);
      if (self->state.watches)
        self->send(self->state.watches, edge);
    },
    [=](get_relay_health) { return update_health(self); },
  };
}

} // namespace troupe::relays
