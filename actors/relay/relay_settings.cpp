#include "actors/relay/relay_settings.hpp"

#include "actors/admission/memory_plan.hpp"
#include "actors/client/transport/grpc_channel.hpp"
#include "actors/net/port/host_and_port.hpp"
#include "actors/node/config/config_check.hpp"
#include "actors/node/config/message_limit.hpp"

#include <algorithm>
#include <utility>

namespace troupe::relays {

namespace {

dial::tls_flags tls_flags_of(const upstream_tls_config& tls) {
  return {.ca = tls.ca,
          .certificate = tls.certificate,
          .key = tls.key,
          .skip_verify = tls.skip_verify,
          .server_name = tls.server_name};
}

void require(bool condition, const std::string& otherwise) {
  if (!condition)
    throw launch_error{otherwise};
}

} // namespace

std::vector<dial::address> addresses_of(const relay_config& config) {
  return dial::parse_addresses(config.endpoints, tls_flags_of(config.upstream_tls).any(),
                               dial::after_http::keep_default);
}

void check_config(const relay_config& config) {
  require(!config.endpoints.empty(), "relay_config::endpoints must not be empty");
  const auto addresses = addresses_of(config);
  for (std::size_t i = 0; i < addresses.size(); ++i)
    require(addresses[i].is_well_formed(), dial::malformed_endpoint(config.endpoints[i]));
  require(!config.listen_client.empty(), "relay_config::listen_client must not be empty");
  require(config.memory_budget_bytes >= relay_config::min_memory_budget_bytes,
          "relay_config::memory_budget_bytes must be at least 16 MiB");
  require(config.max_catch_ups > 0, "relay_config::max_catch_ups must be greater than 0");
  require(config.max_request_bytes > 0 && config.max_request_bytes <= 128U << 20,
          "relay_config::max_request_bytes must be from 1 to 128 MiB");
  require(config.max_concurrent_streams > 0,
          "relay_config::max_concurrent_streams must be greater than 0");
  require(config.password.empty() || !config.user.empty(),
          "relay_config::password needs relay_config::user");
  require(!config.client_tls || !config.client_tls->self_signed,
          "a relay cannot create a self-signed certificate, because it writes no files");
  for (const auto& address : config.listen_subscription)
    require(is_loopback(address.host) && !address.tls && address.unix_path.empty(),
            "failed to listen for subscriptions on " + address.host
              + ": only loopback addresses are allowed, because this port has no TLS");
  troupe::check_config(port_config_of(config));
}

node_config port_config_of(const relay_config& config) {
  node_config result;
  result.listen_client = config.listen_client;
  result.listen_metrics = config.listen_metrics;
  result.advertise_client_urls = config.advertise_client_urls;
  result.client_tls = config.client_tls;
  result.memory_budget_bytes = config.memory_budget_bytes;
  result.max_request_bytes = config.max_request_bytes;
  result.max_concurrent_streams = config.max_concurrent_streams;
  result.keepalive = config.keepalive;
  result.cors = config.cors;
  result.host_whitelist = config.host_whitelist;
  result.threads.edge_systems = config.client_io_threads;
  return result;
}

feed_config feed_config_of(const relay_config& config) {
  const auto budget = config.memory_budget_bytes;
  return {.prefixes = config.prefixes,
          .ring_bytes = memory_plan::event_ring.of_relay(budget),
          .max_catch_ups = config.max_catch_ups,
          .catch_up_bytes = memory_plan::history.of_relay(budget) / config.max_catch_ups,
          .catch_up_response_bytes = memory_plan::catch_up_responses.of_relay(budget),
          .backlog_bytes = memory_plan::pending_events.of_relay(budget)};
}

cache_config cache_config_of(const relay_config& config) {
  const auto budget = config.memory_budget_bytes;
  return {.prefixes = config.prefixes,
          .max_bytes = memory_plan::range_cache.of_relay(budget),
          .max_waiting_bytes = memory_plan::waiting_cache_reads.of_relay(budget),
          .max_backlog_bytes = memory_plan::cache_backlog.of_relay(budget),
          .max_response_bytes = memory_plan::unsent_output.of_relay(budget)};
}

forwarder_config forwarder_config_of(const relay_config& config) {
  const auto budget = config.memory_budget_bytes;
  return {.max_held_bytes = memory_plan::forwarded_calls.of_relay(budget)
                            + large_request_allowance(config.max_request_bytes),
          .max_response_bytes = memory_plan::forwarded_responses.of_relay(budget),
          .advertise_client_urls = config.advertise_client_urls};
}

std::size_t max_message_bytes_of(const relay_config& config) {
  return max_client_message_bytes(config.max_request_bytes);
}

std::vector<upstream_endpoint> endpoints_of(const relay_config& config,
                                            const std::shared_ptr<clients::io_loop>& loop) try {
  const auto addresses = addresses_of(config);
  clients::grpc_options options{.keepalive_time = std::max(config.upstream_keepalive_time,
                                                           clients::grpc_options{}.keepalive_time),
                                .keepalive_timeout = config.upstream_keepalive_timeout,
                                .max_request_bytes = static_cast<int>(max_message_bytes_of(config)),
                                // A paused upstream watch holds about this much in the channel.
                                .stream_window_bytes = 1 << 20};
  if (auto flags = tls_flags_of(config.upstream_tls);
      flags.any() || std::ranges::any_of(addresses, &dial::address::tls))
    options.credentials = dial::load_credentials(std::move(flags));
  auto channels = clients::make_grpc_channels(loop, addresses, options);
  std::vector<upstream_endpoint> result;
  result.reserve(channels.size());
  for (std::size_t i = 0; i < channels.size(); ++i)
    result.push_back({addresses[i].name(), std::move(channels[i])});
  return result;
} catch (const dial::bad_tls_file& failure) {
  throw launch_error{failure.what()};
}

} // namespace troupe::relays
