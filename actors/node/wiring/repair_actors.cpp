#include "actors/node/wiring/repair_actors.hpp"

#include "actors/node/data/directory_upkeep.hpp"
#include "actors/node/data/installation.hpp"
#include "actors/node/data/member_scrub.hpp"
#include "actors/node/data/quarantine.hpp"
#include "actors/node/wiring/core_settings.hpp"
#include "actors/node/wiring/spawn_host.hpp"
#include "actors/runtime/log/log.hpp"
#include "storage/engine/rocksdb_engine.hpp"

#include <algorithm>
#include <caf/send.hpp>

namespace troupe {

namespace {

/// Returns null for a store without files.
std::function<compare::scrub_step()> scrub_of(const node_config& config, const opened_data& data,
                                              storage::file_system& disk,
                                              const metrics::meter& meter,
                                              std::shared_ptr<const clock> time, bool has_peers) {
  auto* engine = dynamic_cast<storage::rocksdb_engine*>(data.engine.get());
  if (engine == nullptr)
    return nullptr;
  const auto period = config.check_state_interval;
  return [scrub = std::make_shared<member_scrub>(disk, data.directory, *engine, period,
                                                 meter->maintenance),
          upkeep = std::make_shared<directory_upkeep>(disk, data.directory), meter, period,
          time = std::move(time), has_peers, steps = 0U]() mutable {
    // The leader notices a shortened log of a member with peers.
    const bool is_tenth = steps++ % 10 == 0;
    const log_index applied{static_cast<std::uint64_t>(meter->apply.applied_index.value())};
    upkeep->step(is_tenth || !has_peers ? applied : log_index{});
    if (is_tenth) {
      const auto volume = upkeep->fullest_volume();
      meter->maintenance.disk_available_bytes.set(static_cast<std::int64_t>(volume.available));
      meter->maintenance.disk_bytes.set(static_cast<std::int64_t>(volume.capacity));
    }
    const bool has_passed = scrub->step(time->unix_seconds());
    return compare::scrub_step{scrub->is_store_damaged(), has_passed && period.count() > 0};
  };
}

} // namespace

bool is_on_real_disk(const state_transfer& transfer) {
  return dynamic_cast<storage::directory_state_files*>(transfer.files.get()) != nullptr;
}

snapshot::sender_actor spawn_sender(blocking_pool& pool, const node_config& config,
                                    const opened_data& data, const raft::member_actor& member,
                                    const state_transfer& transfer, const metrics::meter& meter,
                                    std::shared_ptr<const clock> time) {
  snapshot::sender_host host{.core = sender_core_of(config, data),
                             .store = *data.store,
                             .files = transfer.files,
                             .directory = data.staging + "/" + storage::outgoing_name,
                             .member = member,
                             .tick = sender_tick(config),
                             .time = std::move(time),
                             .counters = transfer.counters,
                             .meter = meter};
  if (auto* engine = dynamic_cast<storage::rocksdb_engine*>(data.engine.get())) {
    host.stored_files = [engine] { return engine->stored_files(); };
    host.suspect = [engine](const auto& sign) { engine->note_damage(sign); };
  }
  return spawn_host(pool, config.threads.detach_snapshots, snapshot::sender_behavior,
                    std::move(host));
}

snapshot::receiver_actor spawn_receiver(blocking_pool& pool, const node_config& config,
                                        const opened_data& data, const state_transfer& transfer,
                                        std::shared_ptr<const clock> time) {
  installation change{transfer.disk, data.directory};
  // On a real disk, a cleanup job may remove the directory while it is empty.
  storage::incoming_state incoming{transfer.disk, data.staging + "/" + storage::incoming_name,
                                   is_on_real_disk(transfer)};
  auto install = [change, restart = transfer.restart](entry_id at) mutable {
    change.decide(at);
    restart();
  };
  return spawn_host(
    pool, config.threads.detach_snapshots, snapshot::receiver_behavior,
    snapshot::receiver_host{
      .core = snapshot::receiver_core{data.identity.member, receiver_limits_of(config)},
      .incoming = std::move(incoming),
      .install = std::move(install),
      .tick = raft_tick(config),
      .time = std::move(time),
      .counters = transfer.counters,
      .verify = transfer.verify,
      .merge = transfer.merge,
      .check_room = transfer.check_room});
}

compare::comparer_actor spawn_comparer(blocking_pool& pool, const node_config& config,
                                       const opened_data& data, const core_actors& core,
                                       const state_transfer& transfer, metrics::meter meter,
                                       std::shared_ptr<const clock> time, bool has_peers) {
  quarantine custody{transfer.disk, data.directory};
  auto begin = [custody, restart = transfer.restart](const std::string& why, entry_id upto,
                                                     const members_applied& members,
                                                     bool may_reopen) mutable {
    log::error("detected state corruption; quarantining this member", {{"reason", why}});
    custody.begin(why, upto, known_from(members), may_reopen);
    restart();
  };
  auto reopen = [custody, restart = transfer.restart]() mutable {
    log::warn("no other member has a state to give; trying this member's own again");
    custody.cancel();
    restart();
  };
  auto note = [&disk = transfer.disk, directory = data.directory](const members_applied& members) {
    note_members(disk, directory, known_from(members));
  };
  auto give_up = [supervisor = core.supervisor,
                  directory = data.directory](const std::string& why) {
    caf::anon_send(supervisor, node_failed{damage_error(why, directory).what()});
  };
  auto need_state = [receiver = core.incoming_snapshots, log = core.storage](
                      std::optional<log_index> behind, std::vector<member_id> sources) {
    caf::anon_send(log, behind ? storage::hold_log{*behind} : storage::hold_log{});
    caf::anon_send(receiver, snapshot::state_needed{behind, std::move(sources)});
  };
  const members_applied members{.now = data.members()};
  compare::comparison_core judge{data.identity.member};
  judge.on(members.now);
  if (has_peers)
    judge.expect_peers();
  if (data.quarantine)
    judge.wait_for_state(data.quarantine->may_reopen);
  // A state that is newer than this goes on where the log does.
  std::optional<log_index> behind;
  if (data.quarantine)
    behind = log_index{std::max<std::uint64_t>(data.applied().index.value, 1) - 1};
  return spawn_host(
    pool, config.threads.detach_snapshots, compare::comparer_behavior,
    compare::comparer_host{
      .core = std::move(judge),
      .self = data.identity.member,
      .applier = core.applier,
      .member = core.member,
      .quarantine = std::move(begin),
      .reopen = std::move(reopen),
      .note = std::move(note),
      .trust = [custody]() mutable { custody.forget(); },
      .give_up = std::move(give_up),
      .wants_state = behind,
      .need_state = std::move(need_state),
      .hand_over = [member = core.member] { caf::anon_send(member, transfer_leadership{}); },
      .scrub = scrub_of(config, data, transfer.disk, meter, std::move(time), has_peers),
      .applied = data.applied(),
      .members = members,
      .reader = core.readers.lists,
      .meter = std::move(meter)});
}

} // namespace troupe
