#include "actors/sim/cluster/sim_node.hpp"

#include "actors/diagnostics/metrics/node_metrics.hpp"
#include "actors/node/data/identity.hpp"
#include "actors/node/data/seed.hpp"
#include "actors/node/data/witness_file.hpp"
#include "actors/node/wiring/core_settings.hpp"
#include "actors/raft/role_host.hpp"
#include "messages/ensure.hpp"
#include "storage/mvcc/record.hpp"
#include "storage/mvcc/store_summary.hpp"

#include <algorithm>
#include <caf/actor_cast.hpp>
#include <caf/exit_reason.hpp>
#include <caf/send.hpp>
#include <functional>
#include <limits>
#include <string_view>
#include <utility>

namespace troupe::sim {

namespace {

std::vector<entry> all_of(const storage::raft_log& log) {
  const auto first = log.before_first().index + 1;
  const auto end = log.last().index + 1;
  return first < end ? log.read(first, end, std::numeric_limits<std::uint64_t>::max())
                     : std::vector<entry>{};
}

/// Of no consequence to anybody but those who compare states.
constexpr std::string_view spoiled_key = "spoiled";

/// What the members count by themselves is not counted again: a fault may have changed it alone.
std::string without_digest(std::string_view record) {
  auto state = mvcc::decode_state(record);
  state.digest.reset();
  return mvcc::encode_state(state);
}

class digest {
public:
  void add(std::string_view bytes) {
    value_ = (value_ ^ std::hash<std::string_view>{}(bytes)) * 0x9e3779b97f4a7c15 + bytes.size();
  }

  std::uint64_t value() const {
    return value_;
  }

private:
  std::uint64_t value_ = 0;
};

} // namespace

sim_node::sim_node(stage& on, node_number number, node_config config, std::uint64_t seed,
                   planted_bug bug)
    : disk(seed), clock(on.now(), std::chrono::seconds{1000 * number}), stage_(on), number_(number),
      config_(std::move(config)), seed_(seed), bug_(bug),
      shared_clock_(std::shared_ptr<const store_cpu>{}, &cpu) {
  config_.on_fatal = [this](const std::string& reason) { failure_ = reason; };
  config_.on_removed = [this] { removed_at_ = stage_.now(); };
  if (!config_.join_existing)
    id_ = derive_member_id(config_.advertise_peer_urls, config_.cluster_token);
  plant(bug_, disk);
  states_ = state_files_of(bug_, store_disk_, disk);
}

std::string sim_node::name() const {
  return config_.name + (members_ == 1 ? "" : "." + std::to_string(members_));
}

void sim_node::wipe() {
  empty_disks();
  ++config_.random_seed;
}

void sim_node::found(data_identity identity) {
  empty_disks();
  forced_out.reset();
  identity.joined = true;
  id_ = identity.member;
  data_directory{disk, config_.data_dir.string()}.found(identity);
}

void sim_node::empty_disks() {
  ensure(!is_up(), "a machine is emptied while nothing runs on it");
  members_ += id_ == member_id{} ? 0 : 1;
  disk = simulated_disk{seed_ + members_ * 0x9e3779b97f4a7c15};
  plant(bug_, disk);
  store_disk_.directories.clear();
  found_.tail = {};
}

std::unique_ptr<storage::engine> sim_node::open_engine(const std::string& directory) {
  auto engine =
    sim::open_engine(store_disk_, directory, bug_, seed_of_boot(config_.random_seed, id_, {life_}));
  engine_ = engine.get();
  return engine;
}

void sim_node::start(const doors& open) {
  failure_.clear();
  wants_restart_ = false;
  removed_at_.reset();
  config_.force_new_cluster = std::exchange(is_forced, false);
  ++life_;
  std::map<member_id, configured_member> introduced;
  try {
    data_ = open_data(
      config_, disk,
      [this](const std::string& directory, const storage::engine_listener&) {
        return open_engine(directory);
      },
      *states_, [this](const storage::storage_error& failure) { failure_ = failure.what(); });
    // As a node does that began to join: its log does not reach so far yet.
    if (data_.identity.joined && !in_force(data_).contains(id_))
      introduced = open.ask(data_.identity).others;
  } catch (...) {
    close_data();
    throw;
  }
  if (data_.quarantine)
    engine_ = nullptr;
  plant(bug_, data_);
  found_ = {.hard = data_.hard,
            .before_first = data_.log->before_first(),
            .entries = all_of(*data_.log),
            .applied = data_.applied(),
            .tail = {data_.lost.last, data_.lost.was_synced}};
  try {
    stage_.spawn_for(number_, [&] {
      spawn(open, std::move(introduced));
      return 0;
    });
  } catch (...) {
    close_doors();
    close_data();
    throw;
  }
}

void sim_node::spawn(const doors& open, std::map<member_id, configured_member> introduced) {
  auto& system = stage_.system();
  auto metrics = std::make_shared<metrics::node_metrics>(
    metrics::metrics_identity{id_, "3.6", "3.6", 0}, metrics::metrics_detail::basic);
  counters_ = metrics->counters();
  cpu.restart(counters_);
  auto seams = seams_of(bug_, system, seed_of_boot(config_.random_seed, id_, {life_}));
  // The product's ratio. With a short tail, a stalled store reaches this limit within a run.
  seams.unapplied_bytes = 4 * config_.log_tail_bytes;
  if (transfer_wait)
    seams.transfer_wait_ticks = static_cast<unsigned>(*transfer_wait / raft_tick(config_));
  decltype(core_surroundings::connect_witness) connect_witness;
  if (open.witness)
    connect_witness = [&](const auto&) { return open.witness; };
  letters_ = open.letters;
  edge_ = spawn_edge(system, open.answers);
  core_ =
    spawn_core(system, config_, data_,
               {.time = clock_of(bug_, shared_clock_),
                .metrics = std::move(metrics),
                .join =
                  [&](const raft::member_actor& member) {
                    peers_ =
                      spawn_peers(system, data_, std::move(introduced), member, open.letters);
                    return caf::actor_cast<raft::peer_manager_handle>(peers_);
                  },
                .seams = std::move(seams),
                .transfer = state_transfer{disk, states_, std::make_shared<peer::peer_counters>(),
                                           [this] { wants_restart_ = true; }},
                .connect_witness = std::move(connect_witness)});
  caf::anon_send(core_->applier, apply::follow_members{peers_});
  caf::anon_send(core_->applier, apply::follow_features{peers_});
  caf::anon_send(peers_, peer::follow_peer_features{core_->applier});
  core_->introduce({0, edge_});
}

bool sim_node::knows_features(member_id of, const features_v1& features) const {
  const auto found = greetings_.find(of);
  return found != greetings_.end() && found->second == features;
}

void sim_node::greeted_by(const hello_v1& said, const features_v1& features) {
  greetings_[said.member] = features;
  sessions_.push_back(stage_.spawn_for(
    number_, [&] { return spawn_session(stage_.system(), said.member, letters_); }));
  caf::anon_send(peers_, peer::judge_hello{said, {}, sessions_.back(), features});
}

void sim_node::close_data() {
  if (data_.log)
    last_at_stop_ = data_.log->last();
  engine_ = nullptr;
  data_.store.reset();
  data_ = {};
}

void sim_node::close_doors() {
  if (peers_)
    caf::anon_send(peers_, peer::end_peers{});
  for (const auto& session : std::exchange(sessions_, {}))
    caf::anon_send(session, peer::end_session{});
  greetings_.clear();
  if (edge_)
    caf::anon_send_exit(edge_, caf::exit_reason::kill);
  stage_.exhaust(number_);
  peers_ = peer::peer_manager_actor{};
  edge_ = service::edge_face{};
}

void sim_node::crash(const std::optional<crash_options>& options, std::size_t lost) {
  disk.freeze();
  if (core_) {
    caf::anon_send_exit(core_->supervisor, caf::exit_reason::kill);
    // The actors now run until they are idle, even stalled ones. The peers must not see that.
    if (stage_.now() < std::max(applier_ready, store_ready))
      close_doors();
    stage_.exhaust(number_);
    for (const auto& actor : core_->all())
      caf::anon_send_exit(actor, caf::exit_reason::kill);
    core_.reset();
    close_doors();
  }
  if (engine_)
    engine_->crash(lost);
  close_data();
  if (options)
    disk.crash(*options);
  else
    disk.thaw();
}

bool sim_node::rot(std::uint64_t which) {
  const auto& disk_log = *data_.log;
  std::vector<entry> entries;
  try {
    entries = all_of(disk_log);
  } catch (const storage::storage_error&) {
    return false; // another fault has reached the log first
  }
  std::vector<std::string_view> payloads;
  for (const auto& each : entries)
    if (!each.payload.empty()
        && disk_log.bytes_since(each.id.index - 1)
             > disk_log.bytes_since(disk_log.last().index - 1))
      payloads.push_back(each.payload.view());
  if (payloads.empty())
    return false;
  const auto wanted = payloads[which % payloads.size()];
  for (const auto& path : disk.paths())
    if (const auto at = disk.contents(path).find(wanted); at != std::string::npos) {
      disk.corrupt(path, at + which % wanted.size(), 1);
      return true;
    }
  return false;
}

bool sim_node::detects_rollback_to(const witness_record& record) {
  // With a disk fault the file may not be durable, and this read could consume the fault.
  const auto stored = may_fail ? std::nullopt : read_witness_file(disk, config_.data_dir.string());
  return stored
         && std::pair{record.epoch, record.generation}
              < std::pair{stored->record.epoch, stored->record.generation};
}

role_view sim_node::role() const {
  role_view view;
  auto* member = dynamic_cast<raft::member_actor::stateful_base<raft::member_state>*>(
    caf::actor_cast<caf::abstract_actor*>(core_->member));
  if (!member || member->getf(caf::abstract_actor::is_terminated_flag) || !member->state.role)
    return view;
  auto* actor = caf::actor_cast<caf::abstract_actor*>(member->state.role);
  view.actor = actor->id();
  const auto* playing = dynamic_cast<raft::role_actor::stateful_base<raft::role_state>*>(actor);
  if (playing && !playing->getf(caf::abstract_actor::is_terminated_flag) && !playing->state.ended
      && playing->state.core)
    view = {std::visit([](const auto& core) { return &core.state(); }, *playing->state.core),
            playing->state.role, actor->id()};
  return view;
}

std::uint64_t sim_node::state_digest() const {
  using storage::family;
  digest result;
  auto show = [&](std::string_view key, std::string_view value) {
    if (key == spoiled_key)
      return true;
    if (key == mvcc::summary_key)
      return true;
    result.add(key);
    result.add(key == mvcc::state_key ? without_digest(value) : std::string{value});
    return true;
  };
  const auto& view = data_.engine->latest();
  for (auto where : {family::lease, family::auth, family::member, family::meta, family::v2})
    view.visit(where, {}, std::nullopt, show);
  view.visit_versions({}, std::nullopt, data_.store->revision(), show);
  return result.value();
}

bool sim_node::has_leases() const {
  bool found = false;
  data_.engine->latest().visit(storage::family::lease, {}, std::nullopt,
                               [&](std::string_view, std::string_view) {
                                 found = true;
                                 return false;
                               });
  return found;
}

void sim_node::spoil() {
  data_.store->put(storage::family::v2, spoiled_key, "by a fault");
}

void sim_node::flush_silently() {
  if (engine_)
    engine_->flush_silently();
}

} // namespace troupe::sim
