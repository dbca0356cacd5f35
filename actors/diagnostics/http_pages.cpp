#include "actors/diagnostics/http_pages.hpp"

#include "actors/diagnostics/console/console_core.hpp"
#include "actors/edge/protocol/http_rules.hpp"
#include "actors/runtime/failure/failure.hpp"
#include "actors/runtime/log/log.hpp"

#include <algorithm>
#include <caf/send.hpp>
#include <chrono>
#include <string>
#include <unistd.h>
#include <utility>

namespace troupe::service {

namespace {

page_view view_of(const metrics::node_metrics& metrics) {
  const auto& counters = *metrics.counters();
  const auto cause = static_cast<health_cause>(counters.health.cause.value());
  return {.has_leader = counters.raft.leader.value() != 0,
          .is_learner = counters.raft.learner.value() != 0,
          .no_space = counters.alarms.no_space.value() != 0,
          .corrupt = counters.alarms.corrupt.value() != 0,
          .other_alarm = counters.alarms.other.value() != 0,
          .waits_for_state = counters.maintenance.quarantined.value() != 0,
          .degradation = counters.health.refusing.value() != 0 ? explanation_of(cause) : "",
          .is_full = metrics.rejects_connections()};
}

/// Logs the outcome of a /health request in etcd's wording.
void log_health(const page_verdict& verdict) {
  if (verdict.ok)
    return log::debug("/health OK", {{"status-code", 200}});
  constexpr std::string_view alarm = "ALARM ";
  constexpr std::string_view range_error = "RANGE ERROR:";
  const auto& reason = verdict.reason;
  if (reason.starts_with(alarm))
    log::warn("serving /health false due to an alarm", {{"alarm", reason.substr(alarm.size())}});
  else if (reason.starts_with(range_error))
    log::warn("serving /health false; Range fails", {{"error", reason.substr(range_error.size())}});
  else
    log::warn("serving /health false; no leader");
  log::warn("/health error", {{"output", verdict.body}, {"status-code", 503}});
}

using pages_pointer = http_pages_actor::stateful_pointer<http_pages_state>;

void carry_out_console(pages_pointer self, console::console_output&& out) {
  auto& host = *self->state.host;
  if (!out.calls.empty())
    caf::anon_send(host.probes, call_batch{std::move(out.calls)});
  for (const auto& request : out.detail_requests)
    host.console.peers->status().ask(request);
  for (const auto& request : out.status_requests)
    host.console.peers->status().ask(request);
  if (!out.answers.empty())
    caf::anon_send(host.console.service, rpc_answers{std::move(out.answers)});
  for (auto& query : out.token_queries)
    self->request(host.console.service, caf::infinite, identify_token{std::move(query.token)})
      .then(
        [self, poll = query.poll](const caller& sender) {
          console::console_output next;
          self->state.host->console.core->on_caller(poll, sender, next);
          carry_out_console(self, std::move(next));
        },
        // The poll ends at its deadline, as one of an anonymous caller.
        [](const caf::error&) {});
  for (auto& response : out.responses)
    host.respond(std::move(response));
  if (const auto next = host.console.core->next_deadline(); next < host.console_tick) {
    host.console_tick = next;
    self->delayed_send(self, std::max(next - host.time->now(), std::chrono::nanoseconds{0}),
                       tick{});
  }
}

template <class Message>
void pass_to_console(pages_pointer self, const Message& message) {
  if (const auto& core = self->state.host->console.core) {
    console::console_output out;
    core->on(message, out);
    carry_out_console(self, std::move(out));
  }
}

void tick_console(pages_pointer self) {
  auto& host = *self->state.host;
  if (!host.console.core)
    return;
  // The node's periodic ticks also arrive here, and must not schedule a second one.
  if (self->current_sender() == self->ctrl())
    host.console_tick = time_point::max();
  console::console_output out;
  host.console.core->on_tick(out);
  carry_out_console(self, std::move(out));
}

} // namespace

http_pages_host::http_pages_host(page_core core, call_sink probes,
                                 std::shared_ptr<metrics::node_metrics> metrics,
                                 std::shared_ptr<const clock> time)
    : core(std::move(core)), probes(std::move(probes)), metrics(std::move(metrics)),
      time(std::move(time)) {}

void http_pages_host::carry_out(page_output&& out) const {
  if (!out.probes.empty())
    caf::anon_send(probes, call_batch{std::move(out.probes)});
  for (const auto& verdict : out.verdicts)
    report(verdict);
  for (const auto& check : out.checks)
    metrics->check_answered(check.page, check.name, check.ok);
  for (auto& response : out.responses)
    respond(std::move(response));
  for (auto call : out.variables)
    respond(
      core.variables(call, metrics->status(), static_cast<std::uint64_t>(::sysconf(_SC_OPEN_MAX))));
  for (auto call : out.scrapes)
    respond({.call = call,
             .content_type = std::string{metrics::metrics_content_type},
             .headers = {},
             .body = metrics->text()});
}

void http_pages_host::respond(http_response&& response) const {
  if (auto edge = edges.find(response.call.edge); edge != edges.end())
    caf::anon_send(edge->second, std::move(response));
}

void http_pages_host::report(const page_verdict& verdict) const {
  if (verdict.path == "/health") {
    metrics->health_answered(verdict.ok);
    log_health(verdict);
  } else if (!verdict.ok) {
    log::error("Health check error",
               {{"path", verdict.path}, {"reason", verdict.body}, {"status-code", 503}});
  }
}

http_pages_actor::behavior_type
http_pages_behavior(http_pages_actor::stateful_pointer<http_pages_state> self,
                    const std::shared_ptr<http_pages_host>& host) {
  self->set_exception_handler(failure_of);
  self->state.host = host;
  return {
    [=](const http_request& request) {
      auto& host = *self->state.host;
      if (host.console.core && request.path.starts_with(console_prefix))
        return pass_to_console(self, request);
      page_output out;
      host.core.on(request, view_of(*host.metrics), host.time->now(), out);
      host.carry_out(std::move(out));
    },
    [=](const rpc_answers& answers) {
      page_output out;
      self->state.host->core.on(answers, out);
      self->state.host->carry_out(std::move(out));
      pass_to_console(self, answers);
    },
    [=](const tick&) {
      page_output out;
      self->state.host->core.on_tick(self->state.host->time->now(), out);
      self->state.host->carry_out(std::move(out));
      tick_console(self);
    },
    [=](const page_edge_joined& joined) { self->state.host->edges[joined.edge] = joined.handle; },
    [=](const serve_console& given) { self->state.host->console = given; },
    [=](const diagnostics_call& call) { pass_to_console(self, call); },
    [=](const status_report_v1& report) { pass_to_console(self, report); },
    [=](const status_details_v1& details) { pass_to_console(self, details); },
  };
}

} // namespace troupe::service
