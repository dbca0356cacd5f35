#include "actors/lab/store/tcp_connection.hpp"

#include "actors/sim/core/stage.hpp"

#include <algorithm>
#include <utility>

namespace troupe::lab::detail {

namespace {

constexpr sim::sim_time first_backoff = std::chrono::milliseconds{200};

sim::sim_time doubled(sim::sim_time backoff) {
  return std::min<sim::sim_time>(2 * backoff, std::chrono::seconds{1});
}

} // namespace

void tcp_connection::after(sim::sim_time delay, std::function<void()> work) {
  on_.stage.after(delay, [self = shared_from_this(), work = std::move(work)] { work(); });
}

void tcp_connection::send(side from, std::vector<call_label> labels,
                          std::function<void()> on_arrival) {
  if (!is_open(from))
    return;
  const auto sequence = ends_[from].sent++;
  ends_[from].in_flight.emplace(sequence, segment{std::move(labels), std::move(on_arrival)});
  transmit(from, sequence, on_.stage.now(), first_backoff);
}

void tcp_connection::transmit(side from, std::uint64_t sequence, sim::sim_time first_sent,
                              sim::sim_time backoff) {
  const auto now = on_.stage.now();
  const auto source = machine(from);
  const auto target = machine(other(from));
  const auto arrivals = on_.network.send(source, target, now, true);
  const auto& in_flight = ends_[from].in_flight;
  if (!arrivals.empty())
    after(arrivals.front() - now, [=, this] { arrive(from, sequence, now); });
  else if (const auto found = in_flight.find(sequence);
           found != in_flight.end() && !found->second.sent_at)
    record(from, found->second.labels, now,
           on_.network.link(source, target).cut ? "partition" : "dropped");
  // Only a cut stops acknowledgments: a later one would replace one that is lost.
  if (!arrivals.empty() && !on_.network.link(target, source).cut)
    return;
  after(backoff, [=, this] {
    if (on_.stage.now() - first_sent >= user_timeout)
      close(from, "connection timed out");
    else if (is_open(from))
      transmit(from, sequence, first_sent, doubled(backoff));
  });
}

void tcp_connection::arrive(side from, std::uint64_t sequence, sim::sim_time sent) {
  auto& in_flight = ends_[from].in_flight;
  const auto found = in_flight.find(sequence);
  if (found == in_flight.end() || found->second.sent_at)
    return;
  if (is_open(other(from))) {
    found->second.sent_at = sent;
    receive(other(from));
  } else {
    record(from, found->second.labels, sent, "connection closed");
    in_flight.erase(found);
  }
}

void tcp_connection::receive(side at) {
  auto& in_flight = ends_[other(at)].in_flight;
  // A paused client's mailbox holds what arrives. A member must not answer a ping or a handshake.
  if (at == member && on_.stage.is_paused(machine(member)))
    return;
  while (is_open(at) && !in_flight.empty()) {
    const auto sent = in_flight.begin()->second.sent_at;
    if (!sent)
      return;
    const auto next = in_flight.extract(in_flight.begin());
    on_.log.mark((static_cast<std::uint64_t>(on_.stage.now().count()) * 128) + machine(at));
    record(other(at), next.mapped().labels, *sent, "");
    next.mapped().on_arrival();
  }
}

void tcp_connection::close(side at, const std::string& reason) {
  if (!std::exchange(ends_[at].is_open, false))
    return;
  after({}, [this, at] { send_reset(at, first_backoff); });
  on_closed(at, reason);
}

void tcp_connection::send_reset(side from, sim::sim_time backoff) {
  if (!is_open(other(from)))
    return;
  const auto now = on_.stage.now();
  const auto arrivals = on_.network.send(machine(from), machine(other(from)), now, true);
  if (arrivals.empty())
    return after(backoff, [=, this] { send_reset(from, doubled(backoff)); });
  after(arrivals.front() - now, [=, this] {
    if (is_open(other(from)))
      record(from, {{"reset", true}}, now, "");
    close(other(from), "connection reset by peer");
  });
}

void tcp_connection::record(side from, const std::vector<call_label>& labels, sim::sim_time sent,
                            const std::string& loss) {
  if (!on_.log.is_traced())
    return;
  for (const auto& label : labels)
    on_.log.add(
      {.kind = loss.empty() ? sim::trace_event::type::delivered : sim::trace_event::type::lost,
       .sent = sent,
       .at = on_.stage.now(),
       .from = machine(from),
       .to = machine(other(from)),
       .text = label.text,
       .detail = loss,
       .background = label.background});
}

} // namespace troupe::lab::detail
