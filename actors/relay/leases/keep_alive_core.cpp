#include "actors/relay/leases/keep_alive_core.hpp"

#include "storage/requests/request_parser.hpp"

#include <algorithm>
#include <chrono>

namespace troupe::relays {

namespace {

constexpr std::size_t keep_alive_client_bytes = 512;
/// Half of what a member accepts on one `Relay.KeepAlive` stream.
constexpr std::size_t max_renewal_window_bytes = std::size_t{4} << 20;
/// As on a member: how long a renewal delays the responses for other leases of its client.
constexpr std::chrono::milliseconds max_renewal_blocking{500};
/// A client's stream ends when a renewal has had no result for this long.
constexpr std::chrono::seconds renewal_timeout{7};

void add_renewal(keep_alive_stream& to, const blob& body, time_point now) {
  etcdserverpb::LeaseKeepAliveRequest request;
  const auto [error, detail] = service::parse_streamed(request, body.view());
  if (error == errc::none)
    return to.add(request.id(), now);
  const auto& status = status_of(error);
  to.close({status.code, detail.empty() ? std::string{status.text} : detail});
}

} // namespace

keep_alive_core::keep_alive_core(std::size_t max_bytes)
    : max_bytes_(max_bytes),
      max_in_flight_bytes_(std::min(max_bytes / 4, max_renewal_window_bytes)) {}

void keep_alive_core::on(const call_event& event, time_point now, keep_alive_output& out) {
  now_ = now;
  if (event.kind == call_event::what::open)
    return open(event, out);
  auto* who = find_client(event.call);
  if (who == nullptr)
    return;
  if (event.kind == call_event::what::cancel)
    return erase_client(*who);
  if (event.kind == call_event::what::message)
    add_renewal(who->renewals, event.body, now);
  else if (event.kind == call_event::what::half_close)
    who->renewals.close({});
  advance(*who, out);
  while (backlog_bytes_ + (clients_.size() * keep_alive_client_bytes) > max_bytes_) {
    ++out.rejected;
    end_client(backlogs_.rbegin()->second, errc::too_many_requests, out);
  }
  start_waiting(out);
}

void keep_alive_core::on(const stream_report& report, time_point now, keep_alive_output& out) {
  now_ = now;
  if (report.stream == leader_probe_ && report.end) {
    leader_probe_.reset();
    if (errc_of(report.end->message) == errc::no_leader)
      while (!leader_clients_.empty())
        end_client(*leader_clients_.begin(), errc::no_leader, out);
  }
  if (!upstreams_.contains(report.stream))
    return;
  if (report.end)
    on_end(report.stream, *report.end, out);
  else
    on_response(report.stream, report.message, out);
  start_waiting(out);
}

void keep_alive_core::on_tick(time_point now, keep_alive_output& out) {
  now_ = now;
  for (auto next = upstreams_.begin(); next != upstreams_.end();)
    check_upstream(next++->first, out);
  for (const auto& [bytes, call] : std::vector(backlogs_.begin(), backlogs_.end())) {
    auto& who = clients_.at(call);
    const auto waited = now - who.renewals.waiting_since();
    if (waited >= max_renewal_blocking)
      who.renewals.deliver_out_of_order(out.answers);
    if (waited >= renewal_timeout)
      end_client(call, errc::timeout, out);
    else
      advance(who, out);
  }
  start_waiting(out);
  probe_leader(out);
}

void keep_alive_core::open(const call_event& event, keep_alive_output& out) {
  if ((clients_.size() + 1) * keep_alive_client_bytes > max_bytes_ / 8 * 5) {
    ++out.rejected;
    out.answers.push_back(refuse_with(event.call, errc::too_many_requests));
    return;
  }
  clients_.emplace(event.call, client{event.call, event.metadata});
  if (event.metadata->require_leader)
    leader_clients_.insert(event.call);
}

keep_alive_core::client* keep_alive_core::find_client(call_id call) {
  const auto found = clients_.find(call);
  return found == clients_.end() ? nullptr : &found->second;
}

std::list<keep_alive_core::client*>& keep_alive_core::queue_of(const client& who) {
  return who.isolated ? waiting_isolated_ : waiting_;
}

void keep_alive_core::advance(client& who, keep_alive_output& out) {
  if (who.renewals.deliver(now_, out.answers))
    return erase_client(who);
  auto& queue = queue_of(who);
  if (who.in_flight > 0 && queue.empty())
    send_renewals(who, out);
  else if (who.in_flight == 0 && who.renewals.bytes() > 0 && !who.place)
    who.place = queue.insert(queue.end(), &who);
  set_backlog(who, who.renewals.bytes());
}

void keep_alive_core::set_backlog(client& who, std::size_t bytes) {
  backlogs_.erase({who.bytes, who.call});
  backlog_bytes_ += bytes - std::exchange(who.bytes, bytes);
  if (bytes > 0)
    backlogs_.emplace(bytes, who.call);
}

void keep_alive_core::end_client(call_id call, errc error, keep_alive_output& out) {
  out.answers.push_back(refuse_with(call, error));
  erase_client(clients_.at(call));
}

void keep_alive_core::erase_client(client& who) {
  if (who.place)
    queue_of(who).erase(*who.place);
  set_backlog(who, 0);
  leader_clients_.erase(who.call);
  clients_.erase(clients_.find(who.call));
}

void keep_alive_core::probe_leader(keep_alive_output& out) {
  if (leader_probe_ || leader_clients_.empty())
    return;
  leader_probe_ = upstream_id{++last_id_};
  out.commands.push_back(
    {.stream = *leader_probe_,
     .headers = {.method = rpc_method::lease_keep_alive, .require_leader = true}});
}

} // namespace troupe::relays
