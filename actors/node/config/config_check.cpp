#include "actors/node/config/config_check.hpp"

#include "actors/node/launch_error.hpp"
#include "actors/runtime/text/utf8.hpp"

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>

namespace troupe {

namespace {

/// Protobuf refuses other text only when it reads it, which is what every member does once it is in
/// the log.
void check_text(const std::string& text) {
  if (!is_utf8(text))
    throw launch_error{"names and URLs must be UTF-8: " + text};
}

void check_texts(const node_config& config) {
  check_text(config.name);
  std::ranges::for_each(config.advertise_client_urls, check_text);
  std::ranges::for_each(config.advertise_peer_urls, check_text);
  for (const auto& member : config.initial_cluster) {
    check_text(member.name);
    std::ranges::for_each(member.peer_urls, check_text);
  }
}

void check_sizes(const node_config& config) {
  const std::pair<std::string, std::uint64_t> sizes[] = {
    {"log_segment_bytes", config.log_segment_bytes},
    {"max_concurrent_streams", config.max_concurrent_streams},
    {"max_request_bytes", config.max_request_bytes},
    {"max_response_bytes", config.max_response_bytes},
    {"memory_budget_bytes", config.memory_budget_bytes},
    {"snapshot_bytes_per_second", config.snapshot_bytes_per_second},
    {"snapshot_chunk_bytes", config.snapshot_chunk_bytes}};
  for (const auto& [name, size] : sizes)
    if (size == 0)
      throw launch_error{"node_config::" + name + " must be greater than 0"};
}

} // namespace

void check_config(const node_config& config) {
  check_texts(config);
  check_sizes(config);
  if (config.auto_compaction.period.count() < 0 || config.auto_compaction.revisions < 0)
    throw launch_error{"node_config::auto_compaction must not be negative"};
  if (config.bcrypt_cost < 4 || config.bcrypt_cost > 31)
    throw launch_error{"node_config::bcrypt_cost must be from 4 to 31"};
  if (config.auth_token_ttl.count() <= 0)
    throw launch_error{"node_config::auth_token_ttl must be positive"};
  if (config.console == console_mode::on && config.console_files.empty())
    throw launch_error{"the console is turned on, but this program was built without it"};
  if (config.console == console_mode::on && !config.json_gateway)
    throw launch_error{"the console needs node_config::json_gateway"};
  const auto has_tls = [](const auto& addresses) {
    return std::ranges::any_of(addresses, &listen_address::tls);
  };
  if (config.client_tls && !has_tls(config.listen_client) && !has_tls(config.listen_client_http)
      && !has_tls(config.listen_metrics))
    throw launch_error{"node_config::client_tls is set, but no listener has listen_address::tls"};
  if (!config.peer_tls && std::ranges::any_of(config.listen_peer, &listen_address::tls))
    throw launch_error{"a peer listener with TLS needs node_config::peer_tls"};
}

} // namespace troupe
