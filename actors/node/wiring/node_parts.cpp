#include "actors/node/wiring/node_parts.hpp"

#include "actors/admission/memory_plan.hpp"
#include "actors/diagnostics/console/console_core.hpp"
#include "actors/diagnostics/metrics/families.hpp"
#include "actors/diagnostics/metrics/family_writer.hpp"
#include "actors/diagnostics/metrics/peer_families.hpp"
#include "actors/net/tls/tls_context.hpp"
#include "actors/node/data/identity.hpp"
#include "actors/node/data/log_directory.hpp"
#include "actors/node/data/member_directory.hpp"
#include "actors/node/data/nested_directory.hpp"
#include "actors/node/data/received_state.hpp"
#include "actors/node/joining/force_check.hpp"
#include "actors/node/joining/joining.hpp"
#include "actors/node/joining/peer_url_matcher.hpp"
#include "actors/node/wiring/core_settings.hpp"
#include "actors/node/wiring/embedded_edge.hpp"
#include "actors/node/wiring/peering.hpp"
#include "actors/node/wiring/v2_handler.hpp"
#include "actors/node/witness/outdated_holder.hpp"
#include "actors/runtime/log/log.hpp"
#include "actors/scheduler/scheduler.hpp"
#include "messages/type_ids.hpp"
#include "messages/version.hpp"
#include "storage/engine/rocksdb_engine.hpp"

#include <algorithm>
#include <array>
#include <caf/scoped_actor.hpp>
#include <caf/send.hpp>
#include <exception>
#include <filesystem>
#include <fmt/format.h>
#include <functional>
#include <optional>
#include <string>
#include <thread>
#include <utility>

namespace troupe {

namespace {

/// Keeps a deadline from overflowing.
constexpr std::chrono::years longest_drain{1};

/// Together with the drain, it fits into the 30 s that Kubernetes gives a pod to stop.
constexpr std::chrono::seconds witness_release_timeout{10};

bool holds_witness_lock(const metrics::witness_counters& witness) {
  const auto state = static_cast<witness_state>(witness.state.value());
  return state == witness_state::held
         || (state != witness_state::unused && witness.alone.value() != 0);
}

struct core_system_config : caf::actor_system_config {
  explicit core_system_config(const thread_config& threads) {
    register_messages(*this);
    set("scheduler.policy", caf::atom("sharing"));
    set("scheduler.max-threads", std::size_t{threads.scheduler_workers});
    if (threads.inline_actors)
      inlining::use_scheduler(*this);
  }
};

void write_rocksdb(const storage::rocksdb_statistics& from, metrics::family_writer& to) {
  to.gauge("troupe_rocksdb_writes_delayed",
           "1 while RocksDB slows writes down because flushes or compactions are behind.",
           from.stall == storage::write_stall::delayed ? 1 : 0);
  to.gauge("troupe_rocksdb_writes_stopped",
           "1 while RocksDB blocks writes until flushes or compactions catch up.",
           from.stall == storage::write_stall::stopped ? 1 : 0);
  to.begin("troupe_rocksdb_write_stall_seconds_total",
           "Time that delayed and blocked writes have waited, counted when each wait ends.",
           prometheus::MetricType::Counter);
  to.sample({}, std::chrono::duration<double>{from.stall_time}.count());
  to.gauge("troupe_rocksdb_memory_bytes",
           "Memory of RocksDB's block cache and memtables, a share of --memory-budget-bytes.",
           static_cast<double>(from.memory_bytes));
  to.gauge("troupe_store_migration_remaining_ratio",
           "Share of the migration to a new store format that is left, or 0.", from.migration_left);
}

void write_witness_certificates(const std::shared_ptr<const dial::tls_credentials>& from,
                                metrics::family_writer& to) {
  to.begin("troupe_witness_certificate_expiry_timestamp_seconds",
           "Unix time of the earliest expiry in each certificate file for the witness.",
           prometheus::MetricType::Gauge);
  for (const auto& [file, unix_seconds] : from->expiries())
    to.sample({{"file", file}}, static_cast<double>(unix_seconds));
}

/// Reports the behaviour in effect, also for the gates that Troupe does not let a user change.
auto feature_gate_writer(const node_config& config) {
  struct gate {
    std::string_view name;
    std::string_view stage;
    bool is_on;
  };
  const auto gates = std::to_array<gate>({
    {"CompactHashCheck", "ALPHA", true},
    {"FastLeaseKeepAlive", "BETA", true},
    {"InitialCorruptCheck", "ALPHA", config.check_state},
    {"LeaseCheckpoint", "ALPHA", true},
    {"LeaseCheckpointPersist", "ALPHA", true},
    {"NonBlockingDefrag", "BETA", true},
    {"PriorityRequest", "ALPHA", config.prioritize_revocations},
    {"SetMemberLocalAddr", "ALPHA", !config.peer_local_address.empty()},
    {"StopGRPCServiceOnDefrag", "ALPHA", false},
    {"TxnModeWriteWithSharedBuffer", "BETA", false},
  });
  return [gates](metrics::family_writer& to) {
    to.begin("etcd_server_feature_enabled",
             "1 if the behaviour of a feature gate is in effect, else 0.",
             prometheus::MetricType::Gauge);
    for (const auto& [name, stage, is_on] : gates)
      to.sample({{"name", name}, {"stage", stage}}, is_on ? 1 : 0);
  };
}

/// /metrics needs no login, so it names folders only where any client may list them.
auto quota_writer(const node_config& config, std::shared_ptr<metrics::node_counters> counters,
                  std::shared_ptr<const auth::shared_auth_state> users) {
  return [counters = std::move(counters), users = std::move(users),
          has_names = config.metrics_folder_names,
          verifies = verifies_clients(config)](metrics::family_writer& to) {
    using enum metrics::quota_label;
    const auto label = verifies || users->get()->enabled ? pattern : folder;
    write_quotas(counters->quotas, has_names ? label : none, to);
  };
}

std::shared_ptr<metrics::node_metrics>
metrics_of(const node_config& config, const opened_data& data,
           std::shared_ptr<metrics::node_counters> counters) {
  std::string cluster_version{etcd_cluster_version};
  cluster_version.resize(cluster_version.rfind('.'));
  auto result = std::make_shared<metrics::node_metrics>(
    metrics::metrics_identity{data.identity.member, std::string{etcd_version}, cluster_version,
                              config.quota_bytes},
    config.extensive_metrics ? metrics::metrics_detail::extensive : metrics::metrics_detail::basic,
    std::move(counters));
  result->set_store([&engine = *data.engine, &store = *data.store] {
    auto sizes = engine.sizes();
    auto source = store.snapshot();
    return metrics::store_numbers{.bytes = sizes.total(),
                                  .bytes_in_use = sizes.in_use(),
                                  .revision = source->revision(),
                                  .compacted = source->compacted(),
                                  .keys = store.keys(),
                                  .resumed = source->skipped().last_resumed()};
  });
  result->add_families(feature_gate_writer(config));
  // A quarantined member has no RocksDB. The HTTP endpoints stop before the engine is closed.
  if (const auto* engine = dynamic_cast<const storage::rocksdb_engine*>(data.engine.get()))
    result->add_families(
      [engine](metrics::family_writer& to) { write_rocksdb(engine->statistics(), to); });
  return result;
}

/// Where any free port was asked for, the ports that were chosen stay.
void keep_ports(const peer::peer_network& network, node_config& config) {
  for (std::size_t i = 0; i < config.listen_peer.size(); ++i)
    config.listen_peer[i].port = network.addresses().at(i).where.port;
}

/// A member reports its figures to the consoles of its peers even if it serves none itself.
void start_console(const node_config& config, const core_actors& actors,
                   const console::local_sources& local) {
  const auto core = std::make_shared<console::console_core>(
    console::console_config{config.console_files, local, actors.auth, probe_edge});
  local.peers->status().connect(
    [weak = std::weak_ptr{core}](const peer::status_query& query) {
      const auto alive = weak.lock();
      return alive ? std::optional{alive->respond(query)} : std::nullopt;
    },
    [pages = actors.pages.address()](const peer::status_reply& reply) {
      if (const auto alive = caf::actor_cast<caf::actor>(pages))
        std::visit([&](const auto& message) { caf::anon_send(alive, message); }, reply);
    });
  caf::anon_send(actors.pages, service::serve_console{core, actors.service, local.peers});
  caf::anon_send(actors.service, service::diagnose_by{actors.pages});
}

} // namespace

node::parts::~parts() {
  close(std::chrono::milliseconds{0});
}

void node::parts::queue_callbacks() {
  // The host may end the process in its callback.
  if (config.on_fatal)
    config.on_fatal = [this, report = std::move(config.on_fatal)](const std::string& reason) {
      release_outdated_lock();
      report(reason);
    };
  lifecycle =
    std::make_shared<lifecycle_callbacks>(std::move(config.on_fatal), std::move(config.on_removed));
  config.on_removed = [this] { lifecycle->report_removal(); };
  config.on_fatal = [this](const std::string& reason) {
    if (attachments.on_failure)
      attachments.on_failure(reason);
    lifecycle->report_fatal(reason);
    subscribers->fail();
  };
}

void node::parts::release_outdated_lock() const {
  if (witness_settings)
    release_lock_of_old_copy(config, *files, *witness_settings);
}

void node::parts::start() {
  clients.listen(config);
  // Only at launch, not when the node restarts within the process.
  const bool is_launch = !std::exchange(prepared, true);
  if (is_launch && !config.force_new_cluster)
    refuse_rolled_back(*files, absolute_path(config.data_dir));
  if (is_launch)
    prepare_directory();
  if (config.force_new_cluster)
    check_force(config, *files, peer_certificates, time);
  data = open_data(
    config, *files, rocksdb_opener(config), *states,
    [relay = failures](const storage::storage_error& failure) {
      relay->report(failure.what(), failure.code());
    },
    rocksdb_inspector(), time.get());
  if (is_launch) {
    try_to_stamp(*files, data.directory);
    mark_in_use(*files, data.directory);
  }
  pins->pin(data.directory);
  pins->pin(data_directory::existing(*files, data.directory).log_path());
  if (is_launch)
    record_force(config, *files);
  // Before this member can vote, or a leader can fill the gap in an old copy's log.
  if (is_launch && !config.force_new_cluster && data.hard.boot > boot_count{1})
    check_with_peers();
  // Once: should the node start anew, it has others again.
  config.force_new_cluster = false;
  const auto identity = data.identity;
  std::set<std::string> peer_urls{std::from_range, config.advertise_peer_urls};
  peer_urls.insert_range(listed_peer_urls(config));
  // Only a first start needs to advertise them.
  if (config.advertise_peer_urls == node_config{}.advertise_peer_urls)
    peer_urls.insert_range(in_force(data).members[identity.member].peer_urls);
  own_id = identity.member;
  own_cluster = identity.cluster;
  metrics = metrics_of(config, data, counters);
  if (data.quarantine)
    ++quarantines;
  metrics->add_families([count = quarantines](metrics::family_writer& to) {
    to.counter("troupe_state_quarantines_total",
               "Times that this member has quarantined its state as corrupt.", count);
  });
  core_config = std::make_unique<core_system_config>(config.threads);
  core = std::make_unique<caf::actor_system>(*core_config);
  // After a restart within the process, some of them may have been removed long ago.
  if (!introduced.empty() && in_force(data).contains(identity.member))
    introduced.clear();
  // It began to join, and its log does not reach so far yet.
  if (identity.joined && introduced.empty() && !in_force(data).contains(identity.member))
    introduced =
      config.auto_rejoin
        ? await_admission({.new_id = identity.member, .has_data = true, .stored = identity})
            .invited.others
        : ask_to_join(config, identity, peer_certificates, time).others;
  // A member that is out for good keeps away from the others.
  if (!data.quarantine || !data.quarantine->is_for_good())
    network = open_peer_network(config, data, peer_certificates, time, peer_counters, introduced,
                                failures, attachments.link_filter, founded_with);
  core_surroundings around{
    .time = time, .metrics = metrics, .join = {}, .seams = {}, .transfer = make_state_transfer()};
  if (network) {
    keep_ports(*network, config);
    // The pages, which ask for these, end before the network.
    metrics->add_families([own = identity.member, &of = *network](metrics::family_writer& to) {
      peer::write_peers(of.counters(), own, to);
    });
    if (peer_certificates)
      metrics->set_certificates(tls::port::peer, peer_certificates);
    around.join = [&](const raft::member_actor& member) {
      peers = network->start(caf::actor_cast<raft::peer_handle>(member),
                             caf::actor_cast<peer::network_listener>(member));
      return caf::actor_cast<raft::peer_manager_handle>(peers);
    };
  }
  if (witness_settings && witness_settings->transport.credentials)
    metrics->add_families(
      std::bind_front(write_witness_certificates, witness_settings->transport.credentials));
  around.jwt = jwt;
  if (witness_settings)
    around.connect_witness = std::bind_front(&parts::connect_witness, this, *witness_settings);
  may_replay = is_launch && (data.hard.boot > boot_count{1} || data.recovery)
               && data.store->applied().index < data.log->last().index;
  const bool lost_log_tail = data.lost.last > data.log->last();
  actors = spawn_core(*core, config, data, std::move(around));
  // A quarantined member does not know whether auth is on.
  if (!data.quarantine)
    metrics->add_families(quota_writer(config, counters, actors.auth));
  for (const auto& role : actors.auth->get()->roles_with_conflicting_grants())
    log::warn("a role has two grants for one range, and the rights of both; see `troupectl status`",
              {{"role", role}});
  if (data.quarantine)
    subscribers->refuse();
  else
    subscribers->attach({actors.hub, actors.history, [this] { return subscription_revision(); }});
  if (network) {
    caf::anon_send(actors.applier, apply::follow_members{peers});
    caf::anon_send(actors.applier, apply::follow_features{peers});
    caf::anon_send(peers, peer::follow_peer_features{actors.applier});
    for (auto& actor : network->vital())
      caf::anon_send(actors.supervisor, vital_actor{"peer network", std::move(actor)});
  }
  start_console(config, actors,
                {metrics, peer_counters, time, time->now(), config.warning_unary_request_duration,
                 identity.cluster, config.name,
                 config.auto_compaction.period.count() > 0 || config.auto_compaction.revisions > 0,
                 config.election_timeout_ms, lost_log_tail, std::move(peer_urls)});
  actors.start_ticking(*core);
  failures->connect(actors.supervisor);
  if (!data.quarantine)
    take_subscriptions();
  clients.serve(config,
                {.calls = actors.service,
                 .pages = actors.pages,
                 .gateway = actors.gateway,
                 .supervisor = actors.supervisor,
                 .output = actors.output,
                 .introduce = [this](const auto& edge) { actors.introduce(edge); },
                 .quarantined = data.quarantine.has_value(),
                 .request_bytes = memory_plan::requests.of_member(config.memory_budget_bytes),
                 .v2 = actors.v2,
                 .v2_refusal = "the v2 API is not enabled; start this member with --enable-v2"},
                *metrics, time);
  if (data.quarantine)
    attachments.embedded_port->refuse(embedded::outage::quarantined);
  else
    attachments.embedded_port->open(open_embedded_edge(*core, config, actors, *metrics, time));
}

void node::parts::prepare_directory() {
  const auto root = absolute_path(config.data_dir);
  const auto wal_dir = absolute_path(config.wal_dir);
  data_directory directory{*files, root.string()};
  auto known = directory.identity();
  if (!known) {
    check_new_wal_dir(wal_dir, root);
    known = new_identity();
    directory.found(*known);
  }
  place_log(*files, root, wal_dir, log_options(config, *known));
}

data_identity node::parts::new_identity() {
  std::optional<invitation> replacement;
  if (!config.join_existing) {
    verify_advertised_urls(listed_peer_urls(config), config.advertise_peer_urls);
    const auto own = founding_identity(config);
    replacement = check_founding(config, own, peer_certificates, time);
    if (!replacement)
      return own;
  }
  auto invited =
    replacement ? *replacement : ask_to_join(config, std::nullopt, peer_certificates, time);
  log::info("joining a cluster",
            {{"cluster-id", fmt::format("{:x}", invited.identity.cluster.value)},
             {"local-member-id", fmt::format("{:x}", invited.identity.member.value)}});
  invited.identity.joined = true;
  introduced = std::move(invited.others);
  return invited.identity;
}

state_transfer node::parts::make_state_transfer() {
  ending_core = false;
  const auto poll = [this] {
    if (ending_core)
      throw storage::storage_error{errc::canceled, "the member is stopping"};
  };
  state_transfer result{*files, states, peer_counters, [this] { restarts.request(); }};
  result.verify = [this, poll](const auto& offered) { verify_received(data, offered, poll); };
  if (!data.quarantine || data.quarantine->may_reopen)
    result.merge = [this, poll] { return merge_received(*files, data, poll); };
  if (!data.quarantine)
    result.check_room = [this](std::uint64_t bytes) { check_room_for_repair(data, bytes); };
  return result;
}

std::int64_t node::parts::subscription_revision() const {
  // The hub holds registrations back during a replay, so that old writes do not appear as new.
  return may_replay ? 0 : data.store->snapshot()->revision();
}

void node::parts::take_subscriptions() {
  auto& addresses = config.listen_subscription;
  if (addresses.empty())
    return;
  watch::remote_context context;
  context.hub = actors.hub;
  context.history = actors.history;
  context.use_budget(actors.output);
  context.auth = actors.auth;
  context.load = metrics->counters()->load;
  context.max_subscriptions = config.max_remote_subscriptions;
  subscriptions = std::make_unique<watch::remote_port>(
    *core, std::move(context), watch::authenticator_config{actors.service, subscription_edge});
  actors.introduce({subscription_edge, subscriptions->authenticator()});
  caf::anon_send(actors.applier, apply::follow_auth{subscriptions->authenticator()});
  caf::anon_send(actors.service, service::follow_health{subscriptions->authenticator()});
  for (auto& address : addresses)
    address.port = subscriptions->listen(address.host, address.port);
}

raft::witness_sender node::parts::connect_witness(const witness_target& target,
                                                  const raft::member_actor& member) {
  log::info("using a witness", {{"witness", config.witness.urls}});
  witness = std::make_shared<witness_client>(
    target, data.identity.cluster, std::chrono::milliseconds{config.election_timeout_ms},
    [member](witness_response response) { caf::anon_send(member, std::move(response)); });
  return std::bind_front(&witness_client::submit, witness);
}

void node::parts::hand_over() {
  const std::scoped_lock lock{mutex};
  if (!actors.member || !peers)
    return;
  const std::chrono::milliseconds patience{config.election_timeout_ms};
  const visit short_one;
  caf::scoped_actor self{*core};
  configuration members;
  self->request(peers, patience, describe_v1{})
    .receive(
      [&](const description_v1& said) {
        members = decode_configuration(said.configuration).value_or(configuration{});
      },
      [](const caf::error&) {});
  const auto raft = [&] {
    raft_status result;
    self->request(actors.member, patience, get_raft_status{})
      .receive([&](const raft_status& status) { result = status; }, [](const caf::error&) {});
    return result;
  };
  const auto wait_while = [&](const auto& condition, std::chrono::milliseconds limit) {
    for (const auto until = time->now() + limit; condition() && time->now() < until;)
      std::this_thread::sleep_for(std::chrono::milliseconds{5});
  };
  const auto voters = members.voters();
  const auto can_release = [&] {
    return holds_witness_lock(counters->witness) && std::ranges::any_of(voters, [&](member_id id) {
             const auto link = peer_counters->find(id);
             return link && link->active.value() != 0;
           });
  };
  if (voters.size() >= 2 && raft().role == raft_role::leader)
    log::info("leadership transfer starting");
  if (can_release())
    log::info("waiting for the peer to catch up, to release the witness's lock");
  caf::anon_send(actors.recipes, begin_stop{});
  caf::anon_send(actors.member, begin_stop{});
  wait_while(can_release, witness_release_timeout);
  wait_while([&] { return raft().delays_stop; }, patience);
}

void node::parts::restart() {
  std::unique_lock lock{mutex};
  const visit short_one;
  log::info("restarting the member to replace or quarantine its state");
  attachments.embedded_port->refuse(embedded::outage::restarting);
  // The history of an outdated directory may not be the cluster's, so its watches end.
  const bool rejoins = rejoining;
  if (rejoins)
    subscribers->refuse();
  may_replay = false;
  end_v2_waits(actors.v2, v2_http::wait_ending::recovery);
  end_core(std::chrono::milliseconds{0});
  // What the old state has failed with at its end concerns nobody.
  failures = std::make_shared<failure_relay>();
  try {
    pins->check();
    if (rejoins) {
      // The wait has no bound, so it must not block the node's callers.
      lock.unlock();
      rejoin();
      lock.lock();
      rejoining = false;
    }
    start();
  } catch (const std::exception& failure) {
    if (!lock)
      lock.lock();
    const std::string reason = failure.what();
    attachments.embedded_port->refuse(embedded::outage::stopped);
    end_core(std::chrono::milliseconds{0});
    if (!stopping)
      config.on_fatal("failed to restart the member: " + reason);
  }
}

void node::parts::end(std::chrono::milliseconds drain) {
  std::call_once(ended, [&] {
    stopping = true;
    restarts.stop();
    const std::scoped_lock lock{mutex};
    attachments.embedded_port->refuse(embedded::outage::stopped);
    end_v2_waits(actors.v2, v2_http::wait_ending::shutdown);
    end_core(drain);
    if (holds_witness_lock(counters->witness))
      log::warn("stopped while holding the witness's lock; the peer cannot continue until this "
                "member runs again");
  });
}

void node::parts::close(std::chrono::milliseconds drain) {
  const auto start = std::chrono::steady_clock::now();
  end(drain);
  subscribers->close(start, drain);
  if (lifecycle)
    lifecycle->finish();
}

void node::parts::end_core(std::chrono::milliseconds drain) {
  ending_core = true;
  if (actors.supervisor)
    caf::anon_send(actors.supervisor, stand_down{});
  subscriptions.reset();
  const auto drain_end =
    std::chrono::steady_clock::now() + std::min<std::chrono::milliseconds>(drain, longest_drain);
  clients.end(drain);
  attachments.embedded_port->close(drain_end);
  // The store keeper may be in the middle of a long one.
  if (data.engine)
    data.engine->cancel_compactions();
  if (core)
    actors.end(*core);
  // It holds a handle of the member, which must not outlive the actor system.
  if (witness)
    std::exchange(witness, nullptr)->stop();
  subscribers->suspend();
  clients.release();
  peers = peer::peer_manager_actor{};
  network.reset();
  failures->connect({});
  // A detached actor keeps its thread as long as somebody holds its handle.
  actors = {};
  core.reset();
  if (metrics)
    metrics->set_store({});
  // The store refers to its engine.
  data.store.reset();
  data = {};
}

} // namespace troupe
