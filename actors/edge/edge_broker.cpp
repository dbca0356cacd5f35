#include "actors/edge/edge_broker.hpp"

#include "actors/edge/protocol/heard.hpp"
#include "actors/edge/protocol/websocket_upgrade.hpp"
#include "actors/edge/reflection.hpp"
#include "actors/edge/sockets/client_sockets.hpp"
#include "actors/edge/sockets/edge_rounds.hpp"
#include "actors/edge/sockets/entrance.hpp"
#include "actors/edge/sockets/tls_worker.hpp"
#include "actors/grpc/url_text.hpp"
#include "actors/runtime/failure/failure.hpp"
#include "actors/runtime/log/log.hpp"
#include "actors/runtime/resources/descriptor_limit.hpp"
#include "actors/scheduler/has_mail.hpp"
#include "actors/scheduler/indexed_behavior.hpp"
#include "storage/fs/descriptor_budget.hpp"

#include <algorithm>
#include <caf/actor_system.hpp>
#include <caf/io/middleman.hpp>
#include <caf/io/system_messages.hpp>
#include <caf/io/typed_broker.hpp>
#include <caf/send.hpp>
#include <caf/stateful_actor.hpp>
#include <chrono>
#include <cstdint>
#include <optional>
#include <utility>

namespace troupe {

namespace {

/// Period of the edge's own work; never leaves the edge.
struct edge_tick {
  /// Only the newest timer counts.
  std::uint64_t number = 0;
};

} // namespace

} // namespace troupe

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::edge_tick)

namespace troupe {

namespace {

using broker_face = caf::io::typed_broker<
  caf::reacts_to<caf::io::new_connection_msg>, caf::reacts_to<caf::io::acceptor_closed_msg>,
  caf::reacts_to<caf::io::new_data_msg>, caf::reacts_to<caf::io::connection_closed_msg>,
  caf::reacts_to<caf::io::data_transferred_msg>, caf::reacts_to<rpc_answers>,
  caf::reacts_to<http_response>, caf::reacts_to<http_body_parts>, caf::reacts_to<serve_clients>,
  caf::reacts_to<drain_clients>, caf::reacts_to<edge_tick>, caf::reacts_to<end_of_round>,
  caf::reacts_to<handshake_step>>;

struct edge_state;

using broker_pointer = caf::stateful_actor<edge_state, broker_face>*;

/// Between the sockets of clients and those who serve them.
class edge_host {
public:
  edge_host(broker_pointer self, const edge_config& config, const edge_parts& parts,
            const std::vector<door>& doors);

  edge_host(const edge_host&) = delete;
  edge_host& operator=(const edge_host&) = delete;

  void serve();
  void drain(std::chrono::milliseconds patience);
  void tick(edge_tick timer);
  void finish_round();

  void on(const caf::io::new_connection_msg& msg);
  void on(const caf::io::new_data_msg& msg);
  void on(const caf::io::data_transferred_msg& msg);
  void on(const caf::io::connection_closed_msg& msg);
  void on(rpc_answers& msg);
  void on(http_response& msg);
  void on(http_body_parts& msg);
  void on(handshake_step& step);

private:
  void schedule_tick(time_point now, time_point due);
  void tick_by(time_point now, time_point deadline);
  void follow_deadlines(time_point now);
  void note_lag(time_point now);
  bool is_resuming(time_point now);
  void hand_on();
  void hand_on(http_request&& request);
  void send_to_gateway(http_request&& request);
  void grant_accepts();
  void reject(caf::io::connection_handle connection);
  void write_logs();

  broker_pointer self_;
  edge_config config_;
  edge_parts parts_;
  edge_rounds rounds_;
  client_sockets sockets_;
  entrance entrance_;
  /// Empty without TLS.
  std::vector<tls_worker> tls_workers_;
  std::size_t next_tls_worker_ = 0;
  time_point next_certificate_check_;
  heard heard_;
  /// Empty outside of `hand_on`.
  http_batch v2_input_;
  time_point next_tick_;
  std::optional<time_point> resuming_until_;
  std::uint64_t tick_number_ = 0;
  time_point drain_deadline_ = time_point::max();
  /// RLIMIT_NOFILE allows fewer connections than were configured.
  bool limited_by_descriptors_ = false;
  bool awaits_idle_connection_ = false;
};

struct edge_state {
  edge_state() = default;

  static inline const char* name = "edge.broker";

  std::optional<edge_host> host;
};

edge_host::edge_host(broker_pointer self, const edge_config& config, const edge_parts& parts,
                     const std::vector<door>& doors)
    : self_(self), config_(config), parts_(parts), rounds_(*self),
      sockets_(*self, rounds_, config_, *parts_.counters), entrance_(*self, rounds_, doors) {
  sockets_.shared().max_requests = config_.max_request_bytes_held;
  sockets_.shared().output = config_.output;
  sockets_.shared().quarantined = config_.quarantined;
  sockets_.shared().reconnects = config_.reconnects;
  sockets_.shared().calls = parts_.rpcs;
  sockets_.shared().http = config_.http;
  if (sockets_.are_real()) {
    const auto fitting = storage::descriptor_budget{raise_descriptor_limit()}.clients();
    limited_by_descriptors_ = fitting / config_.edges < config_.max_connections;
    config_.max_connections = std::min(config_.max_connections, fitting / config_.edges);
  }
  if (!config_.closes_idle_connections)
    parts_.counters->connections_limit.set(config_.max_connections);
  if (config_.certificates) {
    tls_workers_ = spawn_tls_workers(caf::actor_cast<caf::actor>(self_), config_.tls_workers,
                                     config_.certificates);
    for (const auto& worker : tls_workers_)
      self_->link_to(worker);
  }
  const auto now = parts_.clock->now();
  schedule_tick(now, now + config_.tick);
}

void edge_host::schedule_tick(time_point now, time_point due) {
  next_tick_ = due;
  // A broker that has exited keeps its mailbox, where a message from itself would leak it.
  caf::delayed_anon_send(caf::actor_cast<caf::actor>(self_), due - now, edge_tick{++tick_number_});
}

/// Moves the next tick forward to `deadline`, but leaves at least the tick interval until then.
void edge_host::tick_by(time_point now, time_point deadline) {
  if (const auto due = std::max(deadline, now + config_.tick); due < next_tick_)
    schedule_tick(now, due);
}

/// Must follow every event that may set a deadline or close a connection.
void edge_host::follow_deadlines(time_point now) {
  parts_.counters->request_bytes_held.set(sockets_.shared().requests
                                          + *sockets_.shared().under_way);
  const auto deadline = awaits_idle_connection_ ? now : sockets_.idle_until(now);
  tick_by(now, config_.certificates ? std::min(deadline, next_certificate_check_) : deadline);
}

void edge_host::serve() {
  entrance_.open();
  grant_accepts();
}

void edge_host::grant_accepts() {
  if (sockets_.is_draining() || !entrance_.is_open())
    return;
  auto room = config_.accepts_per_tick;
  if (config_.closes_idle_connections) {
    room = config_.max_connections - std::min(config_.max_connections, sockets_.size());
    // A new connection gets time for its first request.
    if (room == 0)
      room = sockets_.cut_idle(config_.max_connections / 4, parts_.clock->now() - 2 * config_.tick);
    awaits_idle_connection_ = room == 0;
  }
  entrance_.admit(std::min(room, config_.accepts_per_tick));
}

void edge_host::reject(caf::io::connection_handle connection) {
  self_->close(connection);
  parts_.counters->connections_rejected.add(1);
  log::warn(limited_by_descriptors_
              ? "rejected client connections: too many open files; raise RLIMIT_NOFILE"
              : "rejected client connections: too many for this memory; add memory or relays",
            {{"limit", config_.max_connections * config_.edges}});
}

void edge_host::on(const caf::io::new_connection_msg& msg) {
  const auto now = parts_.clock->now();
  if (sockets_.size() >= config_.max_connections && !config_.closes_idle_connections)
    reject(msg.handle);
  else
    sockets_.add(msg.handle, entrance_.mode_of(msg.source), now);
  entrance_.count_in();
  // Only a tick grants further accepts.
  tick_by(now, now);
}

void edge_host::on(const caf::io::new_data_msg& msg) {
  sockets_.on(msg, parts_.clock->now(), heard_);
}

void edge_host::on(const caf::io::data_transferred_msg& msg) {
  sockets_.on(msg, parts_.clock->now());
}

void edge_host::on(const caf::io::connection_closed_msg& msg) {
  sockets_.on(msg, parts_.clock->now(), heard_);
}

void edge_host::on(handshake_step& step) {
  sockets_.on(std::move(step), parts_.clock->now(), heard_);
}

void edge_host::on(rpc_answers& msg) {
  const auto now = parts_.clock->now();
  parts_.counters->answers.add(msg.answers.size());
  for (auto& answer : msg.answers) {
    auto* c = sockets_.find(answer.call.connection);
    if (c == nullptr)
      continue;
    c->link.answer(std::move(answer), now, heard_);
    sockets_.touch(*c);
  }
  // Responses that are waiting in the mailbox share one write per connection with these.
  const bool has_mail = inlining::has_mail(*self_);
  if (!has_mail)
    sockets_.pump_touched(now, heard_);
  if (has_mail || !heard_.empty())
    rounds_.end_later();
  else
    follow_deadlines(now);
}

void edge_host::on(http_response& msg) {
  auto* c = sockets_.find(msg.call.connection);
  if (c == nullptr)
    return;
  c->link.answer(std::move(msg), parts_.clock->now(), parts_.clock->unix_seconds());
  sockets_.touch(*c);
  sockets_.pump_touched(parts_.clock->now(), heard_);
  rounds_.end_later();
}

void edge_host::on(http_body_parts& msg) {
  for (auto& part : msg.parts) {
    auto* c = sockets_.find(part.call.connection);
    if (c == nullptr)
      continue;
    c->link.answer(std::move(part), parts_.clock->now(), heard_);
    sockets_.touch(*c);
  }
  sockets_.pump_touched(parts_.clock->now(), heard_);
  rounds_.end_later();
}

void edge_host::finish_round() {
  rounds_.ended();
  hand_on();
  sockets_.pump_touched(parts_.clock->now(), heard_);
  // Writing may have made streams writable.
  hand_on();
  sockets_.switch_reading();
  entrance_.resume();
  follow_deadlines(parts_.clock->now());
}

void edge_host::write_logs() {
  for (const auto& warning : std::exchange(sockets_.shared().warnings, {}))
    write_log(warning);
  for (const auto& call : std::exchange(sockets_.shared().slow_calls, {})) {
    write_log(call);
    if (parts_.rpcs)
      parts_.rpcs->add_slow(call.ended_at(parts_.clock->now()));
  }
}

void edge_host::hand_on() {
  write_logs();
  for (auto& step : sockets_.take_handshake_steps())
    self_->send(tls_workers_[next_tls_worker_++ % tls_workers_.size()], std::move(step));
  if (auto described = answer_reflection_calls(heard_.calls); !described.empty())
    self_->send(self_, rpc_answers{std::move(described)});
  if (!heard_.calls.empty()) {
    parts_.counters->events.add(heard_.calls.size());
    parts_.counters->batches.add(1);
    self_->send(parts_.calls, call_batch{std::exchange(heard_.calls, {})});
  }
  if (heard_.empty())
    return;
  for (auto& request : std::exchange(heard_.requests, {}))
    hand_on(std::move(request));
  if (parts_.v2 && !(v2_input_.requests.empty() && heard_.http_events.empty())) {
    v2_input_.events = heard_.http_events;
    self_->send(parts_.v2, std::exchange(v2_input_, {}));
  }
  for (auto& event : std::exchange(heard_.http_events, {}))
    if (parts_.gateway)
      self_->send(parts_.gateway, std::move(event));
}

void edge_host::hand_on(http_request&& request) {
  parts_.counters->http_requests.add(1);
  const auto* c = sockets_.find(request.call.connection);
  if (auto answer = config_.http.answer_at_once(request, c != nullptr && c->link.transport().tls,
                                                c != nullptr && c->link.transport().serves_console))
    return on(*answer);
  if (auto redirect = redirect_to_clean_path(request))
    return on(*redirect);
  if (parts_.v2 && request.path.starts_with(v2_prefix)) {
    v2_input_.requests.push_back(std::move(request));
    return;
  }
  if (!parts_.v2_refusal.empty() && request.path.starts_with(v2_prefix)) {
    http_response refusal{.call = request.call,
                          .status = 404,
                          .content_type = "application/json",
                          .body = parts_.v2_refusal};
    on(refusal);
    return;
  }
  if (parts_.gateway && config_.http.is_gateway_path(request.path))
    return send_to_gateway(std::move(request));
  if (parts_.pages)
    return self_->send(parts_.pages, std::move(request));
  http_response nothing{.call = request.call, .status = 404, .content_type = "text/plain"};
  nothing.body = "404 page not found\n";
  on(nothing);
}

void edge_host::send_to_gateway(http_request&& request) {
  if (is_websocket_upgrade(request)) {
    auto response = upgrade_to_websocket(request, config_.http);
    const bool upgraded = response.status == switching_protocols;
    on(response);
    if (!upgraded)
      return;
  }
  self_->send(parts_.gateway, std::move(request));
}

void edge_host::note_lag(time_point now) {
  auto late = std::max(now - next_tick_, std::chrono::nanoseconds{0});
  auto micros = std::chrono::duration_cast<std::chrono::microseconds>(late).count();
  parts_.counters->loop_lag_microseconds.set(static_cast<std::uint64_t>(micros));
  parts_.counters->max_loop_lag_microseconds.raise_to(static_cast<std::uint64_t>(micros));
}

/// After a pause of this process, no timeout is checked until clients have had time to respond.
bool edge_host::is_resuming(time_point now) {
  constexpr std::chrono::milliseconds grace{1000};
  if (resuming_until_ && now >= *resuming_until_)
    resuming_until_.reset();
  else if (!resuming_until_ && sockets_.are_real() && now - next_tick_ > grace / 2)
    resuming_until_ = now + grace;
  return resuming_until_.has_value();
}

void edge_host::tick(edge_tick timer) {
  if (timer.number != tick_number_)
    return;
  const auto now = parts_.clock->now();
  note_lag(now);
  grant_accepts();
  if (!is_resuming(now))
    sockets_.tick(now, heard_);
  hand_on();
  if (config_.certificates && now >= next_certificate_check_) {
    next_certificate_check_ = now + std::chrono::seconds{1};
    self_->send(tls_workers_.front(), check_certificates{});
  }
  if (now >= drain_deadline_)
    sockets_.cut_all();
  if (sockets_.is_draining() && !entrance_.close() && sockets_.size() == 0) {
    self_->quit();
    return;
  }
  next_tick_ = time_point::max();
  follow_deadlines(now);
}

void edge_host::drain(std::chrono::milliseconds patience) {
  if (sockets_.is_draining())
    return;
  const auto now = parts_.clock->now();
  drain_deadline_ = now + patience;
  tick_by(now, now);
  entrance_.give_up();
  sockets_.drain(now);
  sockets_.pump_touched(now, heard_);
}

broker_face::behavior_type run_edge(broker_pointer self, const edge_config& config,
                                    const edge_parts& parts, const std::vector<door>& doors) {
  self->set_exception_handler(failure_of);
  auto& host = self->state.host.emplace(self, config, parts, doors);
  broker_face::behavior_type handlers{
    [&host](const caf::io::new_connection_msg& msg) { host.on(msg); },
    [](const caf::io::acceptor_closed_msg&) {},
    [&host](const caf::io::new_data_msg& msg) { host.on(msg); },
    [&host](const caf::io::connection_closed_msg& msg) { host.on(msg); },
    [&host](const caf::io::data_transferred_msg& msg) { host.on(msg); },
    [&host](rpc_answers& msg) { host.on(msg); },
    [&host](http_response& msg) { host.on(msg); },
    [&host](http_body_parts& msg) { host.on(msg); },
    [&host](handshake_step& step) { host.on(step); },
    [&host](serve_clients) { host.serve(); },
    [&host](drain_clients msg) { host.drain(msg.patience); },
    [&host](edge_tick timer) { host.tick(timer); },
    [&host](end_of_round) { host.finish_round(); },
  };
  return inlining::indexed(self, std::move(handlers));
}

} // namespace

edge_actor spawn_edge(caf::actor_system& system, const edge_config& config, edge_parts parts,
                      std::vector<listener> listeners) {
  std::vector<door> doors;
  for (auto& one : listeners) {
    auto port = one.port();
    doors.push_back({one.release(), port, one.mode});
  }
  return system.middleman().spawn_broker(run_edge, config, std::move(parts), std::move(doors));
}

} // namespace troupe
