#include "actors/node/wiring/core_settings.hpp"

#include "actors/admission/memory_plan.hpp"
#include "actors/api/service/write_cost.hpp"
#include "actors/node/config/message_limit.hpp"
#include "actors/node/data/seed.hpp"
#include "actors/raft/core/apply_pacer.hpp"
#include "actors/runtime/resources/usable_memory.hpp"
#include "messages/bootstrap_record.hpp"
#include "messages/command.hpp"
#include "messages/proto/record.pb.h"
#include "messages/rpc_table.hpp"
#include "messages/version.hpp"
#include "storage/requests/command_envelope.hpp"

#include <algorithm>
#include <cstddef>
#include <string>
#include <utility>

namespace troupe {

namespace {

/// Raft's time runs in ticks of half a heartbeat: election timeouts differ by enough steps.
struct raft_pace {
  explicit raft_pace(const node_config& config)
      : tick(std::max(config.heartbeat_interval_ms / 2, 1U)),
        heartbeat_ticks(
          std::max(config.heartbeat_interval_ms / static_cast<unsigned>(tick.count()), 1U)),
        election_ticks(config.election_timeout_ms / static_cast<unsigned>(tick.count())) {}

  std::chrono::milliseconds tick;
  unsigned heartbeat_ticks;
  unsigned election_ticks;
};

/// Of something that this node draws by chance.
std::uint64_t seed_of(const node_config& config, const opened_data& data) {
  if (config.random_seed != 0)
    return seed_of_boot(config.random_seed, data.identity.member, data.hard.boot);
  return draw_seed();
}

/// Raft gives a round up after four election timeouts at the latest, and says so.
std::chrono::nanoseconds round_retry(const node_config& config) {
  return std::chrono::milliseconds{std::max(500U, config.election_timeout_ms * 9 / 2)};
}

std::chrono::nanoseconds request_timeout(const node_config& config) {
  return std::chrono::seconds{5} + 2 * std::chrono::milliseconds{config.election_timeout_ms};
}

std::chrono::milliseconds election_timeout(const node_config& config) {
  return std::chrono::milliseconds{config.election_timeout_ms};
}

/// etcd's: one and a half election timeouts.
std::int64_t min_lease_seconds(const node_config& config) {
  return std::chrono::ceil<std::chrono::seconds>(election_timeout(config) * 3 / 2).count();
}

service::announcement announcement_of(const node_config& config, const opened_data& data) {
  record::PublishMember published;
  published.set_member_id(data.identity.member.value);
  published.set_boot(data.hard.boot.value);
  published.set_incarnation(data.incarnation);
  published.set_name(config.name);
  for (const auto& url : config.advertise_client_urls)
    published.add_client_urls(url);
  if (data.recovery)
    *published.mutable_recovery() = *data.recovery;
  return {.member = data.identity.member,
          .what = {config.name, config.advertise_client_urls, {data.hard.boot, data.incarnation}},
          .command = encode_command(command_kind::publish_member, published.SerializeAsString())};
}

bool is_lease_revocation(const blob& payload) {
  auto what = decode_command(payload);
  if (what)
    apply::unwrap(*what);
  return what && what->kind == command_kind::lease_revoke;
}

} // namespace

std::chrono::milliseconds raft_tick(const node_config& config) {
  return raft_pace{config}.tick;
}

raft::member_config member_config_of(const node_config& config, opened_data& data) {
  raft_pace pace{config};
  raft::member_config result;
  result.core.id = data.identity.member;
  result.core.election_timeout_ticks = pace.election_ticks;
  result.core.tick_length = pace.tick;
  result.core.heartbeat_ticks = pace.heartbeat_ticks;
  result.core.log_tail_bytes = config.log_tail_bytes;
  result.core.distant_bytes_in_flight = peer_window_bytes(config);
  result.core.pre_vote = config.pre_vote;
  // Without Pre-Vote, a restarted member could depose the leader.
  result.core.shortens_first_timeout = config.initial_election_tick_advance && config.pre_vote;
  if (config.leader_lease_reads)
    result.core.promised = (pace.election_ticks - 1) * pace.tick;
  result.core.max_learners = config.max_learners;
  result.core.strict_reconfig_check = config.strict_reconfig_check;
  result.core.leader_priority = config.leader_priority;
  result.core.transfer_wait_ticks = 10 * result.core.time_unit_ticks();
  result.core.write_cost = service::write_cost;
  if (config.prioritize_revocations)
    result.core.has_priority = is_lease_revocation;
  result.found = {.hard = data.hard,
                  .before_first = data.before_first,
                  .entries = std::move(data.entries),
                  .applied = data.applied(),
                  .membership = data.members(),
                  .tail = {data.lost.last, data.lost.was_synced}};
  result.core.lacks_state = data.quarantine.has_value();
  // The incarnation is random, so it differs between two bootstraps.
  result.core.drawn_bootstrap_id = make_bootstrap_id(data.incarnation);
  result.seed = seed_of(config, data);
  result.detached = config.threads.detach_member;
  return result;
}

storage::log_retention log_retention_of(const node_config& config) {
  constexpr auto least = std::uint64_t{1} << 30;
  constexpr auto unlimited = std::uint64_t{64} << 30;
  const auto state_bytes =
    config.quota_bytes < 0 ? unlimited : static_cast<std::uint64_t>(config.quota_bytes);
  return {.most_bytes = config.catch_up_log_bytes != 0 ? config.catch_up_log_bytes
                                                       : std::max(state_bytes, least),
          .newest_bytes = std::min(config.newest_log_bytes, state_bytes / 16)};
}

apply::auto_compaction_policy compaction_policy(const auto_compaction_config& config) {
  using mode = apply::auto_compaction_policy::mode;
  if (config.period.count() > 0)
    return {.kind = mode::periodic, .retention_period = config.period};
  if (config.revisions > 0)
    return {.kind = mode::revision, .retention_revisions = config.revisions};
  return {};
}

std::size_t peer_window_bytes(const node_config& config) {
  return std::clamp<std::size_t>(memory_plan::share::unit(config.memory_budget_bytes),
                                 raft::core_config{}.bytes_in_flight,
                                 raft::apply_pacer::max_window);
}

snapshot::receiver_limits receiver_limits_of(const node_config& config) {
  const auto chunk = config.snapshot_chunk_bytes;
  const auto tick_ms = static_cast<std::uint64_t>(raft_tick(config).count());
  return {.chunk_bytes = chunk,
          .chunks_per_tick = config.snapshot_bytes_per_second * tick_ms / 1000 / chunk,
          .distant_chunks_in_flight = std::min(peer_window_bytes(config) / chunk,
                                               snapshot::sender_limits{}.waiting_requests)};
}

std::chrono::milliseconds sender_tick(const node_config& config) {
  return std::max(raft_tick(config) / std::max(config.snapshot_steps_per_tick, 1U),
                  std::chrono::milliseconds{1});
}

snapshot::sender_core sender_core_of(const node_config& config, const opened_data& data) {
  const auto tick = sender_tick(config);
  const auto steps =
    static_cast<unsigned>((raft_tick(config) + tick - std::chrono::milliseconds{1}) / tick);
  snapshot::sender_limits limits;
  limits.chunk_bytes = config.snapshot_chunk_bytes;
  // However slow the writes are, a transfer must outrun them.
  constexpr std::uint64_t min_bytes_per_second = std::uint64_t{40} << 20;
  const auto per_tick = [&](std::uint64_t rate) {
    return std::max<std::uint64_t>(rate / 1000 * static_cast<std::uint64_t>(tick.count()), 1);
  };
  limits.max_bytes_per_tick = per_tick(config.snapshot_bytes_per_second);
  limits.bytes_per_tick = std::min(limits.max_bytes_per_tick, per_tick(min_bytes_per_second));
  limits.offer_ticks *= steps;
  limits.patience_ticks *= steps;
  limits.restart_ticks *= steps;
  return {data.identity.member, seed_of(config, data), limits};
}

watch::watch_service_config watch_config_of(const node_config& config, const opened_data& data) {
  return {.identity = {data.identity.cluster, data.identity.member},
          .limits = {.max_watches = memory_plan::max_watches(usable_memory())},
          .fragment_bytes = max_client_message_bytes(config.max_request_bytes),
          .progress_interval = config.watch_progress_notify_interval,
          .leader_loss = 3 * election_timeout(config),
          .seed = seed_of(config, data)};
}

lease::lease_config lease_config_of(const node_config& config, const opened_data& data) {
  return {.election_timeout = election_timeout(config), .seed = seed_of(config, data)};
}

lease::call_limits lease_limits_of(const node_config& config) {
  lease::call_limits limits{.request_timeout = request_timeout(config),
                            .leader_loss = 3 * election_timeout(config)};
  limits.desk.foreign_timeout = limits.request_timeout;
  limits.desk.round_retry = round_retry(config);
  return limits;
}

recipe::recipe_core recipe_core_of(const node_config& config) {
  // The service says itself when something takes too long; that comes first.
  return recipe::recipe_core{{.edge = recipe_edge,
                              .max_bytes = recipe::recipe_limits{}.max_bytes
                                           + large_request_allowance(config.max_request_bytes),
                              .inner_timeout = request_timeout(config) + std::chrono::seconds{1}}};
}

service::service_core service_core_of(const node_config& config, const opened_data& data,
                                      std::shared_ptr<const auth::jwt_codec> jwt) {
  service::service_limits limits;
  limits.joined = data.identity.joined;
  limits.tokens = {.jwt = std::move(jwt), .idle_lifetime = config.auth_token_ttl};
  limits.bcrypt_cost = config.bcrypt_cost;
  limits.password_workers = std::max(config.threads.password_workers, 1U);
  limits.records_authors = config.record_authors != author_recording::off;
  limits.records_addresses = config.record_authors == author_recording::on;
  limits.max_txn_ops = config.max_txn_ops;
  limits.max_request_bytes = config.max_request_bytes;
  limits.max_waiting_bytes += large_request_allowance(config.max_request_bytes);
  limits.txn_reads = {config.max_txn_read_keys, config.max_txn_read_bytes};
  limits.request_timeout = request_timeout(config);
  limits.round_retry = round_retry(config);
  limits.leader_wait = election_timeout(config);
  limits.write_latency_target = std::max(limits.write_latency_target, limits.leader_wait);
  if (config.prioritize_revocations)
    limits.has_priority = is_lease_revocation;
  limits.probe_edge = probe_edge;
  limits.cluster = data.identity.cluster;
  limits.min_lease_seconds = min_lease_seconds(config);
  limits.seed = seed_of(config, data);
  if (data.quarantine)
    limits.out_of_service = "member is quarantined: its state is corrupt and is being replaced "
                            "from another member; use another endpoint";
  limits.awaits_recovery = data.recovery.has_value();
  constexpr entry_id never{{UINT64_MAX}, {UINT64_MAX}};
  service::service_core core{limits,
                             {data.applied(), data.recovery ? never : data.last_applied_before()}};
  // A write may arrive before the applier reports the level.
  service::service_output no_calls_yet;
  core.on(feature_status{data.features.level, data.features.bootstrap}, no_calls_yet);
  if (!data.quarantine)
    core.announce(announcement_of(config, data));
  return core;
}

gateway::gateway_core gateway_core_of(const node_config& config, metrics::node_metrics& metrics,
                                      std::shared_ptr<output_budget> output) {
  const gateway::gateway_config usual;
  const auto allowance = large_request_allowance(config.max_request_bytes);
  return {{.edge = gateway_edge,
           .max_message_bytes = config.max_request_bytes + 524'288,
           .max_object_bytes = usual.max_object_bytes + allowance,
           .max_held_bytes = usual.max_held_bytes + allowance,
           .slow_call_duration = config.warning_unary_request_duration,
           .output = std::move(output)},
          metrics.add_caller()};
}

service::page_core page_core_of(const node_config& config, bool is_relay) {
  return service::page_core{{.probe_edge = probe_edge,
                             .probe_timeout = request_timeout(config),
                             .server_version = std::string{etcd_version},
                             .cluster_version = std::string{etcd_cluster_version},
                             .storage_version = std::string{etcd_cluster_version},
                             .command_line = config.command_line,
                             .is_relay = is_relay}};
}

} // namespace troupe
