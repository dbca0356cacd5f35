#pragma once

#include "actors/api/gateway/gateway_core.hpp"
#include "actors/api/recipe/recipe_core.hpp"
#include "actors/api/service/service_core.hpp"
#include "actors/apply/auto_compaction.hpp"
#include "actors/diagnostics/metrics/node_metrics.hpp"
#include "actors/diagnostics/page_core.hpp"
#include "actors/lease/lease_calls.hpp"
#include "actors/lease/lease_core.hpp"
#include "actors/node/data/opened_data.hpp"
#include "actors/node/node_config.hpp"
#include "actors/raft/member.hpp"
#include "actors/snapshot/receiver_core.hpp"
#include "actors/snapshot/sender_core.hpp"
#include "actors/watch/session/watch_service.hpp"

#include <chrono>
#include <cstdint>
#include <limits>

/// What `node_config`, and what was found on the disk, mean for each actor of a node's core: its
/// limits, or the core that it hosts.
namespace troupe {

/// The pages are the edge of their own probes; real edges are numbered from 0.
inline constexpr std::uint32_t probe_edge = std::numeric_limits<std::uint32_t>::max();

/// The gateway is the edge of its calls.
inline constexpr std::uint32_t gateway_edge = probe_edge - 1;

/// The recipes are the edge of the calls within their calls.
inline constexpr std::uint32_t recipe_edge = probe_edge - 2;

/// The edge number of the subscription port's logins.
inline constexpr std::uint32_t subscription_edge = probe_edge - 3;

/// The edge number of clients in this process.
inline constexpr std::uint32_t embedded_edge = probe_edge - 4;

/// Between two ticks of member.
std::chrono::milliseconds raft_tick(const node_config& config);

/// Takes the entries out of `data`.
raft::member_config member_config_of(const node_config& config, opened_data& data);

/// See `node_config::catch_up_log_bytes` and `newest_log_bytes`.
storage::log_retention log_retention_of(const node_config& config);

apply::auto_compaction_policy compaction_policy(const auto_compaction_config& config);

/// The most that appends, or snapshot chunks, may have in flight to one distant peer.
std::size_t peer_window_bytes(const node_config& config);
snapshot::receiver_limits receiver_limits_of(const node_config& config);

/// Between two ticks of who sends snapshots: a step of `node_config::snapshot_steps_per_tick`.
std::chrono::milliseconds sender_tick(const node_config& config);
snapshot::sender_core sender_core_of(const node_config& config, const opened_data& data);

watch::watch_service_config watch_config_of(const node_config& config, const opened_data& data);

lease::lease_config lease_config_of(const node_config& config, const opened_data& data);
lease::call_limits lease_limits_of(const node_config& config);

recipe::recipe_core recipe_core_of(const node_config& config);

/// It announces this member to the others, unless that has no state to serve from.
/// @param jwt null for simple tokens.
service::service_core service_core_of(const node_config& config, const opened_data& data,
                                      std::shared_ptr<const auth::jwt_codec> jwt);

/// Its calls are counted in `metrics`.
gateway::gateway_core gateway_core_of(const node_config& config, metrics::node_metrics& metrics,
                                      std::shared_ptr<output_budget> output);

service::page_core page_core_of(const node_config& config, bool is_relay = false);

} // namespace troupe
