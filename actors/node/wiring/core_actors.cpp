#include "actors/node/wiring/core_actors.hpp"

#include "actors/admission/memory_plan.hpp"
#include "actors/lease/load_leases.hpp"
#include "actors/node/data/bootstrap_id_file.hpp"
#include "actors/node/data/divergence_marker.hpp"
#include "actors/node/data/witness_file.hpp"
#include "actors/node/wiring/core_settings.hpp"
#include "actors/node/wiring/reader_pools.hpp"
#include "actors/node/wiring/repair_actors.hpp"
#include "actors/node/wiring/spawn_host.hpp"
#include "actors/node/wiring/v2_handler.hpp"
#include "actors/raft/reporter.hpp"
#include "actors/runtime/log/log.hpp"
#include "actors/scheduler/thread_owner.hpp"
#include "actors/watch/history/history.hpp"
#include "actors/watch/hub/watch_hub.hpp"

#include <algorithm>
#include <caf/scheduler/abstract_coordinator.hpp>
#include <caf/scoped_actor.hpp>
#include <caf/send.hpp>
#include <utility>

namespace troupe {

namespace {

/// Deadlines of requests are kept to this precision.
constexpr std::chrono::milliseconds request_tick{100};

/// Deadlines of pages, and housekeeping. An idle node is woken as rarely as its promises allow.
constexpr std::chrono::milliseconds slow_tick{1000};

/// The store actor, as a `thread_owner`.
apply::store_actor::behavior_type inlining_store_behavior(
  inlining::thread_owner<apply::store_actor::stateful_base<apply::store_actor_state>>* self,
  const std::shared_ptr<apply::store_host>& host) {
  return apply::store_behavior(self, host);
}

/// The hub's history reader, as a `thread_owner`. It gets only `fill_previous`, which sends last.
watch::history_service::behavior_type inlining_history_behavior(
  inlining::thread_owner<watch::history_service::stateful_base<watch::history_state>>* self,
  const std::shared_ptr<watch::history_core>& core) {
  return watch::history_behavior(self, core);
}

/// Sets `core.store` and `core.applier`. @pre `core.keeper` is set.
void spawn_apply(caf::actor_system& system, const node_config& config, const opened_data& data,
                 const metrics::meter& meter, const std::optional<state_transfer>& transfer,
                 const std::shared_ptr<const clock>& time,
                 const std::shared_ptr<const apply::log_erasers>& later, core_actors& core) {
  const apply::apply_identity identity{data.identity.cluster, data.identity.member, data.hard.boot};
  std::function<std::uint64_t()> database_size;
  if (config.quota_bytes >= 0)
    database_size = [&engine = *data.engine] { return engine.sizes().total(); };
  apply::store_host store{{*data.store, identity, std::move(database_size)}, {}};
  store.core.count_in(meter, config.warning_apply_duration);
  store.core.limit_responses(config.max_response_bytes);
  store.core.share_auth_state(core.auth);
  if (transfer && !data.quarantine)
    store.save_bootstrap_id = [&disk = transfer->disk, directory = data.directory](
                                bootstrap_id id) { write_bootstrap_id(disk, directory, id); };
  if (transfer) {
    store.core.refuse_unreadable_writes();
    store.make_void = [later](storage::void_entry wanted) {
      caf::anon_send(later->log, std::move(wanted));
    };
    store.restart = transfer->restart;
  }
  apply::apply_core loop{identity,
                         store.core.overview(),
                         {compaction_policy(config.auto_compaction), time->now()},
                         config.quota_bytes};
  loop.count_in(meter);
  if (data.quarantine)
    loop.quarantine(data.applied());
  core.store =
    spawn_host(system, config.threads.detach_applier, inlining_store_behavior, std::move(store));
  apply::applier_host applier{std::move(loop), core.store, core.keeper, time};
  applier.features = {data.identity.member, data.features.bootstrap};
  core.applier = spawn_host(system, false, apply::applier_behavior, std::move(applier));
}

lease::lease_manager_actor spawn_leases(caf::actor_system& system, const node_config& config,
                                        const opened_data& data, const metrics::meter& meter,
                                        const core_actors& core, const core_seams& seams,
                                        std::shared_ptr<const clock> time) {
  auto leases = lease::load_leases(*data.store, lease_config_of(config, data));
  leases.count_in(meter);
  lease::manager_peers peers{core.member, core.readers.lists, core.applier,
                             core.readers.points.front()};
  if (seams.around_leases)
    seams.around_leases(core, peers);
  const auto host = std::make_shared<lease::lease_manager_host>(
    std::move(leases),
    lease::lease_identity{data.identity.cluster, data.identity.member, data.hard.boot},
    lease_limits_of(config), std::move(peers), *data.store, std::move(time));
  host->calls.check_callers(core.auth);
  host->stamps_expiries = config.record_authors != author_recording::off;
  return system.spawn(lease::lease_manager_behavior, host);
}

watch::watch_service_actor spawn_watches(caf::actor_system& system, const node_config& config,
                                         const opened_data& data, const metrics::meter& meter,
                                         const core_actors& core,
                                         std::shared_ptr<const clock> time) {
  auto host = std::make_shared<watch::watch_service_host>();
  host->config = watch_config_of(config, data);
  host->config.limits.budget = core.output;
  host->config.limits.auth = core.auth;
  host->config.gateway_edge = gateway_edge;
  host->hub = core.hub;
  host->history = core.history;
  host->time = std::move(time);
  host->meter = meter;
  return system.spawn(watch::watch_service_behavior, std::move(host));
}

struct witness_file_host {
  storage::file_system& disk;
  std::string directory;
};

raft::witness_file_handle::behavior_type
witness_file_behavior(raft::witness_file_handle::pointer,
                      const std::shared_ptr<witness_file_host>& host) {
  return {
    [host](const witness_memory& seen) { write_witness_file(host->disk, host->directory, seen); }};
}

std::function<void(const node_failed&)> disowner(storage::file_system& disk,
                                                 const std::string& directory) {
  return [&disk, directory](const node_failed& what) {
    try {
      if (what.error == errc::data_foreign)
        mark_diverged(disk, directory, what.reason);
      else
        data_directory{disk, directory}.disown(what.reason);
    } catch (const storage::storage_error& failure) {
      log::error("failed to mark the data directory as outdated", {{"error", failure.what()}});
    }
  };
}

template <class Handle>
vital_actor vital(const char* name, const Handle& handle, bool uses_state = false) {
  return {name, caf::actor_cast<caf::strong_actor_ptr>(handle), uses_state};
}

std::vector<vital_actor> vital_actors(const core_actors& core) {
  std::vector<vital_actor> result{vital("member", core.member),
                                  vital("storage", core.storage),
                                  vital("log keeper", core.log_keeper),
                                  vital("applier", core.applier),
                                  vital("store actor", core.store, true),
                                  vital("recipes", core.recipes),
                                  vital("store keeper", core.keeper, true),
                                  vital("service", core.service),
                                  vital("lease manager", core.leases, true),
                                  vital("pages", core.pages)};
  if (core.gateway)
    result.push_back(vital("gateway", core.gateway));
  if (core.v2)
    result.push_back(vital("v2 handler", core.v2));
  if (core.snapshots) {
    result.push_back(vital("snapshot sender", core.snapshots));
    result.push_back(vital("snapshot receiver", core.incoming_snapshots));
  }
  result.push_back(vital("history", core.history, true));
  result.push_back(vital("watch hub history", core.hub_history, true));
  result.push_back(vital("watch hub", core.hub));
  result.push_back(vital("watches", core.watches));
  for (const auto& reader : core.readers.all())
    result.push_back(vital("reader", reader, true));
  for (const auto& worker : core.password_workers)
    result.push_back(vital("password worker", worker));
  return result;
}

/// Nobody else knows whom a launch that fails has begun with, and what they work on is about to go.
class launch_guard {
public:
  explicit launch_guard(const core_actors& begun) : begun_(begun) {}
  launch_guard(const launch_guard&) = delete;
  launch_guard& operator=(const launch_guard&) = delete;

  ~launch_guard() {
    if (!done)
      for (const auto& actor : begun_.all())
        caf::anon_send_exit(actor, caf::exit_reason::kill);
  }

  bool done = false;

private:
  const core_actors& begun_;
};

} // namespace

core_actors spawn_core(caf::actor_system& system, const node_config& config, opened_data& data,
                       core_surroundings around) {
  auto& [time, metrics, join, seams, transfer, jwt, connect_witness] = around;
  core_actors core;
  launch_guard guard{core};
  const auto budget = config.memory_budget_bytes;
  core.output = std::make_shared<output_budget>(memory_plan::unsent_output.of_member(budget));
  metrics::meter meter{time, metrics->counters()};
  const auto& threads = config.threads;
  apply::store_keeper_host keeper{*data.store, *data.engine, time, {}};
  keeper.meter = meter;
  const auto erasers = std::make_shared<apply::log_erasers>();
  keeper.erasers = erasers;
  core.keeper =
    spawn_host(system, threads.detach_applier, apply::store_keeper_behavior, std::move(keeper));
  spawn_apply(system, config, data, meter, transfer, time, erasers, core);
  meter->maintenance.quarantined.set(data.quarantine ? 1 : 0);
  const auto pool = std::make_shared<blocking_pool>(system);
  spawn_readers(*pool, config, data, meter, time, core);

  const bool has_peers = in_force(data).voters().size() > 1;
  auto member = member_config_of(config, data);
  member.core.unapplied_bytes = seams.unapplied_bytes.value_or(member.core.unapplied_bytes);
  member.core.transfer_wait_ticks =
    seams.transfer_wait_ticks.value_or(member.core.transfer_wait_ticks);
  if (connect_witness) {
    member.core.has_witness = true;
    member.found.witness = read_witness_file(transfer->disk, data.directory);
    core.witness_file = spawn_host(*pool, threads.detach_storage, witness_file_behavior,
                                   witness_file_host{transfer->disk, data.directory});
  }
  core.member = raft::spawn_member(system, std::move(member));
  core.log_keeper = storage::spawn_log_keeper(system, threads.detach_storage);
  core.storage =
    storage::spawn_storage(system, {.log = data.log,
                                    .member = core.member,
                                    .detached = threads.detach_storage,
                                    .meter = meter,
                                    .kept = log_retention_of(config),
                                    .keeper = core.log_keeper,
                                    .save_state = [&store = *data.store] { store.flush(); }});
  *erasers = {core.storage, core.applier};

  if (transfer) {
    core.snapshots = spawn_sender(*pool, config, data, core.member, *transfer, meter, time);
    core.incoming_snapshots = spawn_receiver(*pool, config, data, *transfer, time);
  }

  const auto spawn_history = [&](auto& where, auto behavior) -> watch::history_actor {
    const watch::history_limits limits{.cache_bytes = memory_plan::history.of_member(budget)};
    return spawn_host(where, threads.detach_history, behavior,
                      watch::history_core{*data.store, limits});
  };
  core.history = spawn_history(*pool, watch::history_behavior);
  // All watchers wait for what the hub asks: not behind those who catch up.
  core.hub_history = spawn_history(system, inlining_history_behavior);
  const auto hub = std::make_shared<watch::hub_host>(
    data.store->revision(), core.hub_history, meter,
    watch::hub_limits{.waiting_bytes = memory_plan::pending_events.of_member(budget)});
  core.hub = system.spawn(watch::hub_behavior, hub);
  core.watches = spawn_watches(system, config, data, meter, core, time);

  core.recipes = spawn_host(system, false, recipe::recipe_behavior,
                            recipe::recipe_host{recipe_core_of(config), time});
  core.leases = spawn_leases(system, config, data, meter, core, seams, time);

  const auth::password_settings passwords{config.bcrypt_cost, jwt};
  for (unsigned i = 0; i < std::max(threads.password_workers, 1U); ++i)
    core.password_workers.push_back(
      threads.password_workers > 0 ? pool->spawn(auth::password_worker_behavior, passwords, time)
                                   : system.spawn(auth::password_worker_behavior, passwords, time));

  service::service_peers peers{
    .member = core.member,
    .applier = core.applier,
    .point_readers = {core.readers.points.begin(), core.readers.points.end()},
    .list_reader = core.readers.lists,
    .watches = core.watches,
    .leases = core.leases,
    .recipes = core.recipes,
    .keeper = core.keeper,
    .password_workers = core.password_workers};
  peers.read_from_memory =
    std::bind_front(&read::read_core::answer_from_memory,
                    std::make_shared<read::read_core>(read_core_of(config, data, meter, core)));
  if (seams.around_service)
    seams.around_service(core, peers);
  service::service_host service{service_core_of(config, data, jwt), std::move(peers), time};
  // Both need the stored auth state before their first call.
  const auth_update stored_auth{core.auth->get(), {}};
  service.core.on(stored_auth, time->now());
  caf::anon_send(core.watches, stored_auth);
  service.meter = meter;
  core.service = spawn_host(system, false, service::service_behavior, std::move(service));
  if (config.json_gateway)
    core.gateway = spawn_host(
      *pool, threads.detach_gateway, gateway::gateway_behavior,
      gateway::gateway_host{gateway_core_of(config, *metrics, core.output), core.service, time});
  if (config.enable_v2)
    core.v2 = spawn_v2_handler(system, config, data.identity, core, metrics->counters(),
                               transfer ? transfer->counters : nullptr, time);
  core.pages = spawn_host(
    system, false, service::http_pages_behavior,
    service::http_pages_host{page_core_of(config), core.service, std::move(metrics), time});

  core.supervisor =
    system.spawn<caf::hidden>(supervisor_behavior, vital_actors(core), config.on_fatal,
                              transfer ? disowner(transfer->disk, data.directory) : nullptr);

  if (transfer) {
    core.comparer = spawn_comparer(*pool, config, data, core, *transfer, meter, time, has_peers);
    caf::anon_send(core.supervisor, vital("comparer", core.comparer));
    caf::anon_send(core.supervisor, damage_judge{core.comparer});
  }

  raft::handles known{
    .storage = core.storage,
    .applier = core.applier,
    .reader = core.service,
    .listener = core.service,
    .transfers = core.service,
    .snapshots = core.snapshots,
    .incoming_snapshots = core.incoming_snapshots,
    .leases = core.leases,
    .comparer = core.comparer,
    .time = time,
    .report = std::make_shared<raft::reporter>(
      data.identity.member, std::chrono::milliseconds{config.heartbeat_interval_ms}, meter),
    .health = core.service};
  meter->health.note({});
  known.sample_store = [meter, flush_events = data.flush_events] {
    const auto events = flush_events->load();
    return raft::store_sample{static_cast<std::uint32_t>(meter->apply.feature_level.value()),
                              (events + 1) / 2, events / 2};
  };
  // What this member has to tell of its state is nothing.
  if (data.quarantine) {
    known.snapshots = raft::snapshot_sender_handle{};
    known.leases = raft::lease_handle{};
  }
  meter->witness.alone.set(0);
  known.witness_file = core.witness_file;
  if (connect_witness)
    known.witness = connect_witness(core.member);
  if (join)
    known.peers = join(core.member);
  if (seams.around_member)
    seams.around_member(core, known);

  // From here on things move.
  const auto on_removed = [local = core.member, report = config.on_removed] {
    caf::anon_send(local, begin_stop{.is_removed = true});
    if (report)
      report();
  };
  caf::anon_send(core.supervisor, removal_watch{data.identity.member, on_removed});
  caf::anon_send(core.applier, apply::follow_members{core.supervisor});
  caf::anon_send(core.recipes, recipe::call_through{core.service});
  caf::anon_send(core.applier, apply::propose_to{core.member, core.service});
  caf::anon_send(core.applier, apply::watched_by{core.hub, data.last_applied_before(),
                                                 data.recovery.has_value()});
  caf::anon_send(core.applier, apply::leases_managed_by{core.leases});
  caf::anon_send(core.applier, apply::follow_applied{core.member});
  caf::anon_send(core.applier, apply::follow_auth{core.service});
  caf::anon_send(core.applier, apply::follow_applied{core.service});
  caf::anon_send(core.applier, apply::follow_members{core.service});
  caf::anon_send(core.applier, apply::follow_features{core.service});
  if (core.comparer) {
    caf::anon_send(core.applier, apply::compared_by{core.comparer});
    caf::anon_send(core.applier, apply::follow_applied{.listener = core.comparer, .seldom = true});
    caf::anon_send(core.applier, apply::follow_members{core.comparer});
    for (const auto& reader : core.readers.all())
      caf::anon_send(reader, read::tell_damage{core.comparer});
  }
  caf::anon_send(core.member, std::move(known));
  core.ticks = {
    {{core.member}, raft_tick(config)},
    {{core.service, core.applier, core.leases, core.watches}, request_tick},
    {{core.pages, core.keeper, core.recipes, core.readers.lists, core.readers.long_lists},
     slow_tick}};
  if (core.comparer)
    core.ticks.back().sinks.push_back(core.comparer);
  // A simulated disk has no other programs.
  if (transfer && is_on_real_disk(*transfer))
    core.ticks.back().sinks.emplace_back(core.storage);
  core.introduce({probe_edge, core.pages});
  if (core.gateway)
    core.introduce({gateway_edge, core.gateway});
  if (core.v2) {
    core.ticks.back().sinks.emplace_back(core.v2);
    core.introduce({v2_edge, core.v2});
  }
  core.introduce({recipe_edge, core.recipes});
  guard.done = true;
  return core;
}

void core_actors::introduce(const service::edge_joined& edge) const {
  caf::anon_send(service, edge);
  caf::anon_send(recipes, edge);
  caf::anon_send(applier, edge);
  caf::anon_send(keeper, edge);
  caf::anon_send(watches, edge);
  caf::anon_send(leases, edge);
  for (const auto& reader : readers.all())
    caf::anon_send(reader, edge);
}

void core_actors::start_ticking(caf::actor_system& system) {
  ticker = system.spawn(ticker_behavior, ticks);
}

std::vector<caf::strong_actor_ptr> core_actors::all() const {
  std::vector<caf::strong_actor_ptr> result;
  auto add = [&](const auto& actor) {
    if (actor)
      result.push_back(caf::actor_cast<caf::strong_actor_ptr>(actor));
  };
  add(ticker);
  add(pages);
  add(gateway);
  add(v2);
  add(recipes);
  add(service);
  for (const auto& worker : password_workers)
    add(worker);
  add(leases);
  add(member);
  add(snapshots);
  add(incoming_snapshots);
  add(comparer);
  add(witness_file);
  add(storage);
  add(log_keeper);
  for (const auto& reader : readers.all())
    add(reader);
  add(applier);
  add(store);
  add(watches);
  add(hub);
  add(history);
  add(hub_history);
  add(keeper);
  add(supervisor);
  return result;
}

void core_actors::end(caf::actor_system& system) const {
  caf::scoped_actor self{system};
  for (const auto& actor : all()) {
    caf::anon_send_exit(actor, caf::exit_reason::user_shutdown);
    self->wait_for(actor);
  }
}

} // namespace troupe
