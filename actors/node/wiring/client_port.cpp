#include "actors/node/wiring/client_port.hpp"

#include "actors/admission/memory_plan.hpp"
#include "actors/api/gateway/routes.hpp"
#include "actors/diagnostics/metrics/family_writer.hpp"
#include "actors/diagnostics/metrics/node_metrics.hpp"
#include "actors/edge/edge_broker.hpp"
#include "actors/net/tls/tls_context.hpp"
#include "actors/node/config/console_listeners.hpp"
#include "actors/node/config/message_limit.hpp"
#include "actors/node/node_config.hpp"
#include "actors/runtime/resources/usable_memory.hpp"
#include "actors/scheduler/port_system_config.hpp"

#include <algorithm>
#include <caf/actor_system.hpp>
#include <caf/io/middleman.hpp>
#include <caf/scoped_actor.hpp>
#include <caf/send.hpp>
#include <cstdint>
#include <utility>

namespace troupe {

namespace {

edge_config edge_config_of(const node_config& config, std::uint32_t number) {
  edge_config result;
  result.number = number;
  result.edges = std::max(config.threads.edge_systems, 1U);
  result.max_connections = memory_plan::max_connections(usable_memory()) / result.edges;
  result.limits.max_message_bytes = max_client_message_bytes(config.max_request_bytes);
  // A message as JSON: base64 takes four bytes for three. Whoever sends somewhat more is told by
  // the gateway, and not by a connection that ends under its hands.
  result.limits.max_http_body_bytes =
    result.limits.max_message_bytes / 3 * 4 + (std::size_t{2} << 20);
  const auto allowance = large_request_allowance(config.max_request_bytes);
  result.limits.max_partial_bytes += allowance;
  // A watch event may also hold the previous value.
  result.limits.max_stream_unsent_bytes += 2 * allowance;
  result.limits.max_concurrent_streams = config.max_concurrent_streams;
  result.limits.keepalive_min_time = config.keepalive.min_client_interval;
  result.limits.keepalive_interval = config.keepalive.interval;
  result.limits.keepalive_timeout = config.keepalive.timeout;
  result.limits.slow_call_duration = config.warning_unary_request_duration;
  result.client_cert_auth = config.client_cert_auth;
  auto prefixes = gateway::path_prefixes();
  result.http = {.origins = config.cors,
                 .hosts = config.host_whitelist,
                 .gateway_prefixes = {prefixes.begin(), prefixes.end()},
                 .streamed_paths = gateway::streamed_paths(),
                 .console_hosts = advertised_hosts(config),
                 .verifies_clients = verifies_clients(config)};
  // So that the gateway's rules for foreign origins and for overload apply.
  if (config.enable_v2)
    result.http.gateway_prefixes.emplace_back(v2_prefix);
  return result;
}

/// Few come here, only for pages, and by whatever name; as with etcd.
edge_config metrics_edge_of(const node_config& config, std::uint32_t number) {
  auto result = edge_config_of(config, number);
  result.http.takes_calls = false;
  result.http.hosts = {"*"};
  result.http.gateway_prefixes.clear();
  // Beside those of the clients: from the descriptors that are kept for everything else.
  result.max_connections = 100;
  result.closes_idle_connections = true;
  // As in etcd, where only the peer and metrics listeners check this.
  result.checks_client_address = true;
  return result;
}

bool uses_tls(const node_config& config) {
  const auto any = [](const auto& all) { return std::ranges::any_of(all, &listen_address::tls); };
  return any(config.listen_client) || any(config.listen_client_http) || any(config.listen_metrics);
}

/// Whether two addresses name one socket. Each port 0 stands for a port of its own.
bool is_same_socket(const listen_address& a, const listen_address& b) {
  if (!a.unix_path.empty() || !b.unix_path.empty())
    return a.unix_path == b.unix_path;
  return a.port != 0 && a.port == b.port && a.host == b.host;
}

void write_output_budget(const output_budget& budget, metrics::family_writer& to) {
  to.gauge("troupe_client_unsent_bytes",
           "Memory of responses and watch events not yet sent to clients.",
           static_cast<double>(budget.used()));
  to.gauge("troupe_client_unsent_limit_bytes",
           "Limit of troupe_client_unsent_bytes, a share of --memory-budget-bytes.",
           static_cast<double>(budget.limit()));
  to.gauge("troupe_client_unsent_oversized_bytes",
           "Memory of oversized responses that are being sent outside the limit.",
           static_cast<double>(budget.oversized()));
}

} // namespace

bool verifies_clients(const node_config& config) {
  return config.client_tls && config.client_tls->client_certificates
         && !config.client_tls->ca.empty();
}

struct client_port::edge_system {
  explicit edge_system(bool inline_actors) : config(inline_actors), system(config) {}

  port_system_config config;
  caf::actor_system system;
  edge_actor edge;
};

client_port::client_port() = default;

client_port::~client_port() = default;

void client_port::listen(node_config& config) {
  // A self-signed certificate is in the data directory, which may not exist yet.
  if (!config.client_tls || !config.client_tls->self_signed)
    load_certificates(config);
  listeners_of_edge_.resize(std::max(config.threads.edge_systems, 1U));
  bind(config, config.listen_client,
       {.serves_http = config.listen_client_http.empty(), .serves_console = true},
       listeners_of_edge_);
  bind(config, config.listen_client_http, {.serves_grpc = false, .serves_console = true},
       listeners_of_edge_);
  bind(config, config.listen_metrics, {}, {&listeners_for_metrics_, 1});
}

void client_port::bind(const node_config& config, std::vector<listen_address>& addresses,
                       listener_mode mode, std::span<std::vector<listener>> edges) {
  const bool shared = edges.size() > 1;
  const bool may_serve_console = mode.serves_console;
  for (auto address = addresses.begin(); address != addresses.end(); ++address) {
    const auto is_same = [&](const auto& other) { return is_same_socket(*address, other); };
    if (std::any_of(addresses.begin(), address, is_same))
      continue;
    const bool has_both_schemes = std::ranges::any_of(
      addresses, [&](const auto& other) { return is_same(other) && other.tls != address->tls; });
    mode.tls = address->tls || has_both_schemes;
    mode.plaintext = !address->tls || has_both_schemes;
    mode.serves_console = may_serve_console && serves_console(config, *address);
    unix_listener local;
    if (!address->unix_path.empty()) {
      local = listen_unix(address->unix_path, listener::backlog);
      socket_files_.push_back(std::move(local.file));
    } else if (shared && address->port != 0) {
      // A port that is shared would be shared with another program of this user, too.
      listener::tcp(address->host, address->port, false);
    }
    for (auto& listeners : edges) {
      listeners.push_back(local.socket ? listener::unix_socket(local)
                                       : listener::tcp(address->host, address->port, shared));
      listeners.back().mode = mode;
      // Where any free port was asked for, the first edge chooses and the others follow.
      if (!local.socket)
        address->port = listeners.back().port();
    }
  }
}

void client_port::load_certificates(const node_config& config) {
  if (certificates_ || !uses_tls(config))
    return;
  if (!config.client_tls)
    throw tls::tls_error{"a client or metrics listener with TLS needs a certificate and a key"};
  certificates_ = std::make_shared<tls::tls_context>(*config.client_tls, tls::port::client);
}

void client_port::serve(const node_config& config, const client_port_backend& actors,
                        metrics::node_metrics& metrics, const std::shared_ptr<const clock>& time) {
  load_certificates(config);
  if (certificates_)
    metrics.set_certificates(tls::port::client, certificates_);
  metrics.add_families(
    [total = config.memory_budget_bytes, output = actors.output](metrics::family_writer& to) {
      to.gauge("troupe_memory_budget_bytes", "The memory budget in use; see --memory-budget-bytes.",
               static_cast<double>(total));
      write_output_budget(*output, to);
    });
  const auto begin = [&](edge_config settings, std::vector<listener>&& listeners) {
    settings.output = actors.output;
    settings.certificates = certificates_;
    settings.max_request_bytes_held = memory_plan::request_bytes_per_thread(
      actors.request_bytes, config.threads.edge_systems, settings.limits.max_message_bytes);
    auto begun = std::make_unique<edge_system>(config.threads.inline_actors);
    auto counters = std::make_shared<edge_counters>();
    const bool serves_api = settings.http.takes_calls;
    begun->edge =
      spawn_edge(begun->system, settings,
                 {.calls = actors.calls,
                  .pages = actors.pages,
                  .clock = time,
                  .counters = counters,
                  .rpcs = metrics.add_edge(settings.number, counters),
                  .gateway = serves_api ? actors.gateway : gateway::gateway_actor{},
                  .v2 = serves_api ? actors.v2 : v2_http::handler_actor{},
                  .v2_refusal = serves_api ? R"({"message":")" + actors.v2_refusal + "\"}\n" : ""},
                 std::move(listeners));
    caf::anon_send(actors.pages, service::page_edge_joined{settings.number, begun->edge});
    caf::anon_send(actors.supervisor,
                   vital_actor{"client port", caf::actor_cast<caf::strong_actor_ptr>(begun->edge)});
    edges_.push_back(std::move(begun));
    return edges_.back()->edge;
  };
  const auto reconnects = std::make_shared<reconnect_gate>();
  std::uint32_t number = 0;
  for (auto& listeners : listeners_of_edge_) {
    auto settings = edge_config_of(config, number);
    settings.tls_workers = std::max<std::size_t>(default_threads().tls_workers / settings.edges, 1);
    settings.quarantined = actors.quarantined;
    settings.reconnects = reconnects;
    const auto edge = begin(settings, std::move(listeners));
    if (actors.gateway)
      caf::anon_send(actors.gateway, gateway::gateway_edge_joined{number, edge});
    if (actors.v2)
      caf::anon_send(actors.v2, gateway::gateway_edge_joined{number, edge});
    actors.introduce({number, edge});
    caf::anon_send(edge, serve_clients{});
    ++number;
  }
  if (!listeners_for_metrics_.empty())
    caf::anon_send(begin(metrics_edge_of(config, number), std::move(listeners_for_metrics_)),
                   serve_clients{});
  listeners_of_edge_.clear();
  listeners_for_metrics_.clear();
}

void client_port::end(std::chrono::milliseconds drain) {
  listeners_of_edge_.clear();
  listeners_for_metrics_.clear();
  for (auto& each : edges_)
    caf::anon_send(each->edge, drain_clients{drain});
  for (auto& each : edges_) {
    caf::scoped_actor self{each->system};
    self->wait_for(each->edge);
  }
  socket_files_.clear();
}

void client_port::release() {
  edges_.clear();
}

} // namespace troupe
