#include "actors/lab/store/client_connection.hpp"

#include "actors/sim/cluster/cluster.hpp"

#include <utility>

namespace troupe::lab::detail {

namespace {

/// As in `clients::grpc_options`.
constexpr std::chrono::seconds dial_timeout{2};
constexpr std::chrono::seconds ping_interval{10};

/// On this clock the edge computes each deadline as a timeout, which is what gRPC transmits.
class zero_clock final : public clock {
public:
  time_point now() const override {
    return {};
  }

  std::int64_t unix_seconds() const override {
    return 0;
  }
};

bool starts_call(const call_event& event) {
  return event.kind == call_event::what::request || event.kind == call_event::what::open;
}

} // namespace

void client_connection::dial(std::shared_ptr<embedded::port> port) {
  send(client, {{"connect", true}}, [this, port = std::move(port)] {
    if (cluster_.node(machine(member)).is_up())
      send(member, {{"accept", true}}, [this, port] { establish(*port); });
    else
      close(member, "the member is down");
  });
  after(dial_timeout, [this] {
    if (!was_established())
      close(client, "connection timed out");
  });
}

void client_connection::establish(embedded::port& port) {
  edge_ = std::make_shared<embedded::edge>(
    embedded::edge_settings{.time = std::make_shared<zero_clock>()},
    [this](call_batch&& batch) { send_calls(std::move(batch)); });
  port.open(edge_);
  ping_later();
}

void client_connection::ping_later() {
  after(ping_interval, [this] {
    if (!is_open(client))
      return;
    awaits_pong_ = true;
    send(client, {{"ping", true}},
         [this] { send(member, {{"pong", true}}, [this] { awaits_pong_ = false; }); });
    after(user_timeout, [this] {
      if (awaits_pong_)
        close(client, "keepalive ping timed out");
    });
    ping_later();
  });
}

void client_connection::send_calls(call_batch batch) {
  std::vector<call_label> labels;
  for (const auto& event : batch.events) {
    if (starts_call(event))
      sent_calls_[event.call.stream] = event.call;
    else if (event.kind == call_event::what::cancel)
      sent_calls_.erase(event.call.stream);
    if (log().is_traced())
      add_labels(labels, event);
  }
  send(client, std::move(labels),
       [this, events = std::move(batch.events)]() mutable { serve_calls(std::move(events)); });
}

void client_connection::serve_calls(std::vector<call_event> events) {
  const auto now = cluster_.node(machine(member)).clock.now();
  call_batch batch;
  for (auto& event : events) {
    if (starts_call(event))
      served_calls_[event.call.stream] = event.method;
    else if (!served_calls_.contains(event.call.stream))
      continue;
    else if (event.kind == call_event::what::cancel)
      served_calls_.erase(event.call.stream);
    event.call.connection = id_;
    if (event.deadline != time_point::max())
      event.deadline = now + event.deadline.time_since_epoch();
    batch.events.push_back(std::move(event));
  }
  if (!batch.events.empty())
    cluster_.call(machine(member), std::move(batch));
}

void client_connection::answer(std::vector<rpc_answer> answers) {
  std::vector<call_label> labels;
  std::vector<rpc_answer> wanted;
  for (auto& each : answers) {
    const auto found = served_calls_.find(each.call.stream);
    if (found == served_calls_.end())
      continue;
    if (log().is_traced())
      add_labels(labels, found->second, each);
    if (each.ends)
      served_calls_.erase(found);
    wanted.push_back(std::move(each));
  }
  if (!wanted.empty())
    send(member, std::move(labels),
         [this, wanted = std::move(wanted)]() mutable { deliver_answers(std::move(wanted)); });
}

void client_connection::deliver_answers(std::vector<rpc_answer> answers) {
  std::vector<rpc_answer> wanted;
  for (auto& each : answers) {
    const auto found = sent_calls_.find(each.call.stream);
    if (found == sent_calls_.end())
      continue;
    each.call = found->second;
    if (each.ends)
      sent_calls_.erase(found);
    wanted.push_back(std::move(each));
  }
  edge_->deliver(std::move(wanted));
}

void client_connection::on_closed(side at, const std::string& reason) {
  if (at == member) {
    call_batch cancels;
    for (const auto& [stream, method] : std::exchange(served_calls_, {}))
      cancels.events.push_back({.kind = call_event::what::cancel,
                                .call = {.connection = id_, .stream = stream},
                                .method = method});
    if (!cancels.events.empty() && cluster_.node(machine(member)).is_up())
      cluster_.call(machine(member), std::move(cancels));
    return;
  }
  problem_ = log().name_of(machine(member)) + ": " + reason;
  if (!edge_)
    return;
  std::vector<rpc_answer> failures;
  for (const auto& [stream, call] : std::exchange(sent_calls_, {})) {
    failures.push_back(refuse_with(call, errc::stopped, problem_));
    failures.back().grpc_status = static_cast<std::uint8_t>(grpc_code::unavailable);
  }
  edge_->deliver(std::move(failures));
  edge_->close();
}

} // namespace troupe::lab::detail
