// The part of keep_alive_core that assigns renewals to upstream streams and handles their results.

#include "actors/relay/leases/keep_alive_core.hpp"
#include "messages/proto/relay.pb.h"

#include <algorithm>
#include <chrono>

namespace troupe::relays {

namespace {

constexpr std::size_t renewal_request_bytes = 512;
constexpr std::size_t max_renewals_in_flight_per_client = 256;
/// Shared upstream streams, and again isolated ones. A client that needs one more waits.
constexpr std::size_t max_renewal_streams = 128;
/// While more streams are open, that of a token is closed as soon as it is idle.
constexpr std::size_t max_idle_renewal_streams = 8;
constexpr std::chrono::minutes renewal_stream_idle_timeout{1};
/// The clients of a token's stream are isolated when a response on it takes this long.
constexpr std::chrono::milliseconds renewal_isolation_delay{500};
/// A stream that owes a response and renews nothing for this long moves to another endpoint.
constexpr std::chrono::seconds renewal_failover_delay{3};
constexpr std::chrono::seconds relay_keep_alive_retry_interval{30};

} // namespace

void keep_alive_core::start_waiting(keep_alive_output& out) {
  for (auto* queue : {&waiting_isolated_, &waiting_})
    while (!queue->empty() && in_flight_bytes_ < max_in_flight_bytes_) {
      auto& who = *queue->front();
      const auto chosen = choose_upstream(who, out);
      if (!chosen)
        break;
      queue->pop_front();
      who.place.reset();
      who.via = *chosen;
      send_renewals(who, out);
    }
}

std::optional<upstream_id> keep_alive_core::choose_upstream(const client& who,
                                                            keep_alive_output& out) {
  const bool plain = who.isolated || now_ < unsupported_until_;
  route wanted{sharing::all_callers, {}};
  if (plain)
    wanted = {who.isolated ? sharing::one_client : sharing::one_token, who.metadata->token};
  if (const auto found = shared_.find(wanted); found != shared_.end())
    return found->second;
  if ((who.isolated ? isolated_upstreams_ : upstreams_.size() - isolated_upstreams_)
      >= max_renewal_streams)
    return std::nullopt;
  const upstream_id id{++last_id_};
  out.commands.push_back(
    {.stream = id,
     .headers = {.method = plain ? rpc_method::lease_keep_alive : rpc_method::relay_keep_alive,
                 .token = wanted.second}});
  if (who.isolated)
    ++isolated_upstreams_;
  else
    shared_.emplace(wanted, id);
  upstreams_.emplace(id, upstream{std::move(wanted)});
  return id;
}

// Half of the window is reserved for each client's first request. The clients share the rest.
void keep_alive_core::send_renewals(client& who, keep_alive_output& out) {
  auto& stream = upstreams_.at(who.via);
  const auto bytes = renewal_request_bytes + who.metadata->token.size();
  const auto half = max_in_flight_bytes_ / 2;
  const auto share =
    std::min(half / bytes / (backlogs_.size() + 1), max_renewals_in_flight_per_client);
  while (who.in_flight == 0 || (who.in_flight < share && in_flight_bytes_ < half)) {
    const auto next = who.renewals.take_unsent();
    if (!next)
      break;
    if (stream.requests.empty())
      stream.active_at = now_;
    stream.requests.emplace(++last_id_, request{who.call, *next, bytes, now_});
    ++who.in_flight;
    in_flight_bytes_ += bytes;
    std::string message;
    if (stream.used_by.first == sharing::all_callers) {
      troupepb::RenewalRequest relayed;
      relayed.set_id(last_id_);
      relayed.set_lease(next->lease);
      relayed.set_token(who.metadata->token);
      message = relayed.SerializeAsString();
    } else {
      etcdserverpb::LeaseKeepAliveRequest plain;
      plain.set_id(next->lease);
      message = plain.SerializeAsString();
    }
    out.commands.push_back({stream_command::what::write, who.via, blob{std::move(message)}});
  }
}

void keep_alive_core::on_response(upstream_id id, const blob& message, keep_alive_output& out) {
  auto& stream = upstreams_.at(id);
  const auto kind = stream.used_by.first;
  auto found = stream.requests.end();
  troupepb::RenewalResponse result;
  if (kind == sharing::all_callers) {
    if (clients::connection::parse(message, result))
      found = stream.requests.find(result.id());
  } else if (etcdserverpb::LeaseKeepAliveResponse plain;
             clients::connection::parse(message, plain)) {
    // Only the responses for one lease are certain to be in order.
    found = std::ranges::find(stream.requests, plain.id(),
                              [](const auto& entry) { return entry.second.renewal.lease; });
    result.set_response(std::string{message.view()});
  }
  if (found == stream.requests.end() || errc_of(result.message()) == errc::not_serving
      || result.code() > static_cast<std::uint32_t>(grpc_code::unauthenticated))
    return fail_over(id, out);

  const auto answered = stream.requests.extract(found).mapped();
  // A member that is cut off from the leader still refuses invalid tokens.
  if (result.code() == 0)
    stream.active_at = now_;
  in_flight_bytes_ -= answered.bytes;
  if (auto* who = find_client(answered.call)) {
    if (--who->in_flight == 0)
      who->isolated = false;
    if (result.code() == 0)
      who->renewals.on_response(answered.renewal.number,
                                blob{std::move(*result.mutable_response())});
    else
      who->renewals.on_failure(answered.renewal.number,
                               {static_cast<grpc_code>(result.code()), result.message()});
    advance(*who, out);
  }
  if (stream.requests.empty() && kind != sharing::all_callers
      && (kind == sharing::one_client || shared_.size() > max_idle_renewal_streams))
    half_close(id, out);
}

void keep_alive_core::on_end(upstream_id id, const clients::call_status& status,
                             keep_alive_output& out) {
  const auto& stream = upstreams_.at(id);
  const auto kind = stream.used_by.first;
  const auto first = stream.requests.empty() ? 0 : stream.requests.begin()->second.renewal.number;
  const auto affected = erase_upstream(id);
  // A relay that has no room to forward `Relay.KeepAlive` may still serve LeaseKeepAlive.
  const bool refused = !status.is_transient() || errc_of(status.message) == errc::too_many_requests;
  if (status.ok() || !refused)
    return; // the next tick sends the renewals again
  if (kind == sharing::all_callers)
    unsupported_until_ = now_ + relay_keep_alive_retry_interval;
  for (auto* who : affected) {
    who->isolated = kind == sharing::one_token;
    if (kind == sharing::one_client)
      who->renewals.on_failure(first, status);
    advance(*who, out);
  }
}

void keep_alive_core::check_upstream(upstream_id id, keep_alive_output& out) {
  const auto& stream = upstreams_.at(id);
  if (stream.requests.empty() && !stream.half_closed) {
    if (now_ - stream.active_at >= renewal_stream_idle_timeout)
      half_close(id, out);
  } else if (stream.used_by.first == sharing::one_token && !stream.requests.empty()) {
    if (now_ - stream.requests.begin()->second.sent < renewal_isolation_delay)
      return;
    out.commands.push_back({stream_command::what::cancel, id});
    for (auto* who : erase_upstream(id))
      who->isolated = true;
  } else if (now_ - stream.active_at >= renewal_failover_delay) {
    fail_over(id, out);
  }
}

// Not a cancellation, because servers limit the rate of stream resets.
void keep_alive_core::half_close(upstream_id id, keep_alive_output& out) {
  auto& stream = upstreams_.at(id);
  shared_.erase(stream.used_by);
  stream.half_closed = true;
  stream.active_at = now_;
  out.commands.push_back({stream_command::what::half_close, id});
}

void keep_alive_core::fail_over(upstream_id id, keep_alive_output& out) {
  out.commands.push_back({stream_command::what::fail_over, id});
  erase_upstream(id);
}

std::vector<keep_alive_core::client*> keep_alive_core::erase_upstream(upstream_id id) {
  const auto node = upstreams_.extract(id);
  const auto& stream = node.mapped();
  if (stream.used_by.first == sharing::one_client)
    --isolated_upstreams_;
  else if (!stream.half_closed)
    shared_.erase(stream.used_by);
  std::vector<client*> affected;
  for (const auto& [number, lost] : stream.requests) {
    in_flight_bytes_ -= lost.bytes;
    if (auto* who = find_client(lost.call); who != nullptr && --who->in_flight == 0) {
      who->renewals.resend();
      affected.push_back(who);
    }
  }
  return affected;
}

} // namespace troupe::relays
