#include "actors/relay/endpoint_monitor.hpp"

#include "actors/relay/access/check_call.hpp"
#include "actors/relay/relay_path.hpp"
#include "actors/runtime/log/log.hpp"

#include <algorithm>
#include <utility>

namespace troupe::relays {

namespace {

using verdict = upstream_endpoint::verdict;

constexpr std::chrono::milliseconds probe_timeout{3000};
constexpr std::chrono::milliseconds probe_retry_interval{100};
constexpr std::chrono::milliseconds connect_poll_interval{10};

constexpr char cluster_would_be_open[] =
  "relay: the cluster does not report that auth is enabled, so clients without a certificate would "
  "use the relay's; give the relay only TLS listeners and --trusted-ca-file, enable auth, or set "
  "--allow-anonymous-clients";

bool is_connected(const upstream_endpoint& endpoint) {
  return !endpoint.retired && endpoint.channel->connect() == clients::channel::state::ready;
}

/// Whether a relay has refused the probe.
bool is_refused(const clients::call_status& status) {
  return status.code == grpc_code::unavailable && status.message.starts_with(relay_error_prefix);
}

/// Whether a server other than a relay has answered the probe, with whatever result.
bool has_passed(const clients::call_status& status) {
  using enum grpc_code;
  return status.ok() || status.code == unimplemented || status.code == not_found
         || status.code == unauthenticated || status.code == permission_denied;
}

clients::operation_ptr send_probe(upstream_endpoint& endpoint, const std::string& path,
                                  time_point deadline,
                                  std::function<void(const clients::call_status&)> done) {
  return endpoint.channel->call(
    {.method = rpc_method::health_check,
     .deadline = deadline,
     .metadata = {{std::string{relay_path_key}, path}}},
    {},
    [done = std::move(done)](const clients::call_status& status, const blob&) { done(status); });
}

/// Combines the results of one probe on several endpoints.
struct probe_fan_out final : clients::operation {
  void add(const clients::call_status& status) {
    const bool is_cycle = is_refused(status) && reports_cycle(status.message, origin);
    if (is_cycle || has_passed(status))
      result = is_cycle ? status : clients::call_status{};
    else if (!result.ok() && (is_refused(status) || status.code == grpc_code::deadline_exceeded))
      result = status;
    if (is_cycle || ++answered == branches.size())
      finish();
  }

  void finish() {
    branches.clear();
    // The callback may destroy this object.
    std::exchange(done, nullptr)(clients::call_status{result});
  }

  /// The id of the relay that started the probe.
  std::string origin;
  std::function<void(const clients::call_status&)> done;
  clients::call_status result{grpc_code::unavailable, std::string{relay_error_prefix}
                                                        + "no upstream endpoint is reachable"};
  std::size_t answered = 0;
  std::vector<clients::operation_ptr> branches;
};

} // namespace

endpoint_monitor::endpoint_monitor(clients::event_loop& loop, std::string relay_id,
                                   std::vector<upstream_endpoint> endpoints, bool requires_auth)
    : loop_(loop), relay_id_(std::move(relay_id)), requires_auth_(requires_auth),
      interval_(std::chrono::milliseconds{900 + std::hash<std::string>{}(relay_id_) % 200}),
      configured_(endpoints.size()) {
  for (auto& endpoint : endpoints)
    add(std::move(endpoint));
}

clients::channel_list endpoint_monitor::make_channels(upstream_identity identity,
                                                      std::size_t first) {
  clients::channel_list result;
  for (auto index = first; index < endpoints_.size(); ++index)
    result.push_back(make_endpoint_channel(loop_, endpoints_[index], relay_id_, identity));
  return result;
}

bool endpoint_monitor::has(const std::string& name) const {
  return std::ranges::any_of(endpoints_,
                             [&](const auto& one) { return !one.retired && one.name == name; });
}

void endpoint_monitor::add(upstream_endpoint endpoint) {
  const auto index = static_cast<std::size_t>(
    std::ranges::find_if(endpoints_, &upstream_endpoint::retired) - endpoints_.begin());
  if (index == endpoints_.size()) {
    endpoints_.emplace_back();
    probes_.emplace_back();
  }
  endpoints_[index] = std::move(endpoint);
  probe(index);
}

void endpoint_monitor::retire_unless(const std::function<bool(const std::string& name)>& keep) {
  for (auto index = configured_; index < endpoints_.size(); ++index) {
    auto& endpoint = endpoints_[index];
    if (endpoint.retired || keep(endpoint.name))
      continue;
    log::info("removed a relay endpoint that left the member list", {{"endpoint", endpoint.name}});
    probes_[index].reset();
    endpoint.retired = true;
    endpoint.problem = "the endpoint has left the member list";
    endpoint.end_streams();
  }
}

bool endpoint_monitor::has_ready_endpoint() {
  return std::ranges::any_of(endpoints_, [](const auto& endpoint) {
    return endpoint.probed == verdict::usable && is_connected(endpoint);
  });
}

clients::operation_ptr
endpoint_monitor::pass_probe(const std::string& path, time_point deadline,
                             std::function<void(const clients::call_status&)> done) {
  auto fan_out = std::make_unique<probe_fan_out>();
  fan_out->origin = path.substr(0, path.find(','));
  fan_out->done = std::move(done);
  // Leaves time to respond if one endpoint is silent.
  const auto now = loop_.now();
  deadline = now + std::min<std::chrono::nanoseconds>(deadline - now, probe_timeout) * 7 / 8;
  const auto is_in_use = [](const auto& endpoint) {
    return endpoint.probed != verdict::unusable && is_connected(endpoint);
  };
  // With no endpoint in use, all are tried, so that every relay of a cycle learns of it.
  const bool tries_all = std::ranges::none_of(endpoints_, is_in_use);
  auto* self = fan_out.get();
  for (auto& endpoint : endpoints_)
    if (tries_all ? is_connected(endpoint) : is_in_use(endpoint))
      self->branches.push_back(send_probe(endpoint, path + "," + relay_id_, deadline,
                                          [self](const auto& status) { self->add(status); }));
  if (self->branches.empty())
    self->branches.push_back(loop_.start_timer(now, [self] { self->finish(); }));
  return fan_out;
}

void endpoint_monitor::probe(std::size_t index) {
  auto& endpoint = endpoints_[index];
  const auto state = endpoint.channel->connect();
  if (state == clients::channel::state::ready)
    probes_[index] = send_probe(endpoint, relay_id_, loop_.now() + probe_timeout,
                                [this, index](const auto& status) {
                                  if (requires_auth_ && has_passed(status))
                                    check_auth(index);
                                  else
                                    on_probe(index, status);
                                });
  else
    probe_after(index, state == clients::channel::state::connecting ? connect_poll_interval
                                                                    : probe_retry_interval);
}

// etcd 3.5 and 3.6 refuse an anonymous AuthStatus while auth is on. etcd 3.4 lacks the call.
void endpoint_monitor::check_auth(std::size_t index) {
  probes_[index] = endpoints_[index].channel->call(
    {.method = rpc_method::auth_auth_status,
     .deadline = loop_.now() + probe_timeout,
     .metadata = {{std::string{relay_path_key}, relay_id_}, {"grpcgateway-accept", "*/*"}}},
    {}, [this, index](const clients::call_status& status, const blob& bytes) {
      etcdserverpb::AuthStatusResponse response;
      if (auth_error_of(status) == errc::user_empty
          || (status.ok() && clients::connection::parse(bytes, response) && response.enabled()))
        return on_probe(index, {});
      if (!has_passed(status))
        return on_probe(index, status);
      refuse(endpoints_[index], cluster_would_be_open);
      endpoints_[index].end_streams();
      probe_after(index, interval_);
    });
}

void endpoint_monitor::on_probe(std::size_t index, const clients::call_status& status) {
  auto& endpoint = endpoints_[index];
  if (is_refused(status)) {
    refuse(endpoint, status.message);
    probe_after(index,
                reports_cycle(endpoint.problem, relay_id_) ? interval_ : probe_retry_interval);
  } else if (!has_passed(status)) {
    // A usable endpoint stays so: failures of the transport are the connection's concern.
    if (endpoint.probed != verdict::usable) {
      endpoint.probed = verdict::unusable;
      endpoint.problem = status.message;
    }
    probe_after(index, probe_retry_interval);
  } else if (endpoint.probed == verdict::unusable) {
    endpoint.probed = verdict::candidate;
    probe(index);
  } else {
    endpoint.probed = verdict::usable;
    if (!std::exchange(endpoint.problem, {}).empty())
      log::info("relay endpoint is usable", {{"endpoint", endpoint.name}});
    probe_after(index, interval_);
  }
}

void endpoint_monitor::refuse(upstream_endpoint& endpoint, const std::string& reason) {
  endpoint.probed = verdict::unusable;
  const bool is_new = std::exchange(endpoint.problem, reason) != reason;
  const bool is_cycle = reports_cycle(reason, relay_id_);
  if (is_cycle)
    endpoint.end_streams();
  if (is_new && is_cycle)
    log::error("refusing a relay endpoint that leads into a cycle or through too many relays; "
               "remove it from --endpoints",
               {{"endpoint", endpoint.name}, {"relay-id", relay_id_}, {"error", reason}});
  else if (is_new)
    log::warn("not using a relay endpoint", {{"endpoint", endpoint.name}, {"error", reason}});
}

void endpoint_monitor::probe_after(std::size_t index, std::chrono::nanoseconds delay) {
  probes_[index] = loop_.start_timer(loop_.now() + delay, [this, index] { probe(index); });
}

} // namespace troupe::relays
