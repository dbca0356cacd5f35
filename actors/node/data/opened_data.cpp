#include "actors/node/data/opened_data.hpp"

#include "actors/admission/memory_plan.hpp"
#include "actors/node/data/bootstrap_id_file.hpp"
#include "actors/node/data/divergence_marker.hpp"
#include "actors/node/data/identity.hpp"
#include "actors/node/data/initial_cluster_check.hpp"
#include "actors/node/data/installation.hpp"
#include "actors/node/data/log_directory.hpp"
#include "actors/node/data/log_recovery.hpp"
#include "actors/node/data/member_scrub.hpp"
#include "actors/node/data/seed.hpp"
#include "actors/runtime/log/log.hpp"
#include "messages/bootstrap_record.hpp"
#include "messages/command.hpp"
#include "messages/feature_commands.hpp"
#include "messages/membership.hpp"
#include "messages/peer.hpp"
#include "messages/proto/record.pb.h"
#include "storage/auth/auth_store.hpp"
#include "storage/engine/memory_engine.hpp"
#include "storage/engine/rocksdb_engine.hpp"
#include "storage/mvcc/digest.hpp"
#include "storage/mvcc/lease_key.hpp"
#include "storage/mvcc/store_summary.hpp"
#include "storage/quota/quota_store.hpp"
#include "storage/requests/change_log.hpp"
#include "storage/requests/command_envelope.hpp"
#include "storage/requests/membership.hpp"
#include "storage/requests/recovery.hpp"
#include "storage/storage_error.hpp"
#include "storage/v2/tree.hpp"

#include <algorithm>
#include <filesystem>
#include <fmt/format.h>
#include <limits>
#include <optional>
#include <ranges>
#include <utility>

namespace troupe {

namespace {

std::vector<founding_member> founders(const node_config& config) {
  if (!config.initial_cluster.empty())
    return config.initial_cluster;
  return {{config.name, config.advertise_peer_urls}};
}

entry founding_entry(const node_config& config, const data_identity& identity) {
  configuration first{.cluster = identity.cluster, .members = {}, .outgoing = {}, .removed = {}};
  for (const auto& founder : founders(config))
    first.members[derive_member_id(founder.peer_urls, config.cluster_token)] = {
      .peer_urls = founder.peer_urls, .name = founder.name};
  return {.id = {{1}, {1}}, .kind = entry_kind::configuration, .payload = encode(first)};
}

void begin_own_term(opened_data& data) {
  data.hard.term = data.hard.term + 1;
  data.hard.voted_for = {};
}

/// What makes a cluster of this member alone; empty if it is one already. In a term of its own, so
/// that no entry of another can stand in its place.
std::optional<entry> forcing_entry(opened_data& data) {
  auto now = in_force(data);
  const auto own = data.identity.member;
  const auto everyone = now.everyone();
  const auto found = everyone.find(own);
  if (found == everyone.end())
    throw storage::storage_error{errc::data_foreign,
                                 data.directory
                                   + " holds no membership that includes this member yet: "
                                     "use --force-new-cluster on another member"};
  if (everyone.size() == 1 && now.is_voter(own))
    return std::nullopt;
  configuration alone{
    .cluster = now.cluster, .members = {}, .outgoing = {}, .removed = std::move(now.removed)};
  alone.members[own] = found->second;
  alone.members[own].is_learner = false;
  alone.members[own].awaits_vote = false;
  for (const auto& [id, member] : everyone)
    if (id != own)
      alone.removed.insert(id);
  begin_own_term(data);
  log::warn("forcing a new cluster with only this member",
            {{"removed-members", everyone.size() - 1}});
  return entry{.id = {data.hard.term, data.log->last().index + 1},
               .kind = entry_kind::configuration,
               .payload = encode(alone)};
}

/// Returns the time of the newest change with a stamp in the state or the log, or else `now_ms`.
std::int64_t last_change_ms(const opened_data& data, std::int64_t now_ms) {
  for (const auto& each : std::views::reverse(data.entries))
    if (auto what = decode_command(each.payload); what && each.kind == entry_kind::command)
      if (const auto found = decode_stamp(apply::unwrap(*what).stamp.view()))
        return found->time_ms;
  const auto times = read::sample_revision_times(*data.store->pin());
  return times.empty() ? now_ms : times.back().time_ms;
}

/// Appends the entries that recover from the writes that this member may lack. They share a write
/// with the entry that removes the other members, if there is one.
void add_recovery(opened_data& data, std::int64_t now_ms, std::vector<entry>& added) {
  if (added.empty())
    begin_own_term(data);
  record::PublishMember carrier;
  // A second recovery in the same millisecond would put the revision ahead of the clock.
  if (const auto restored = std::exchange(data.recovery, std::nullopt))
    *carrier.mutable_recovery() = *restored;
  else
    carrier.mutable_recovery()->set_moment_ms(last_change_ms(data, now_ms));
  carrier.mutable_recovery()->set_now_ms(now_ms);
  carrier.mutable_recovery()->clear_is_bumped();
  for (const auto& payload :
       {encode_raise_feature_level(apply::recovery_feature_level),
        encode_command(command_kind::publish_member, carrier.SerializeAsString())})
    added.push_back({.id = {data.hard.term, data.log->last().index + added.size() + 1},
                     .kind = entry_kind::command,
                     .payload = payload});
}

/// Sets `recovery` if a restore has left one that is still due.
void read_recovery(opened_data& data, std::int64_t now_ms) {
  std::string bytes;
  if (!data.engine->latest().get(storage::family::meta, mvcc::recovery_key, bytes)
      || !apply::known_runs(*data.store).empty())
    return;
  ensure(data.recovery.emplace().ParseFromString(bytes), "a stored recovery is well formed");
  data.recovery->set_now_ms(now_ms);
}

/// Raises the boot count, and writes the first entry of a new log.
void start_boot(opened_data& data, const node_config& config, const clock* time) {
  const auto now_ms = time != nullptr ? time->unix_nanoseconds() / std::micro::den : 0;
  read_recovery(data, now_ms);
  data.hard.boot = data.hard.boot + 1;
  std::vector<entry> added;
  if (data.log->last() == entry_id{} && !data.identity.joined) {
    if (data.lost.was_synced && founding_identity(config) != data.identity)
      throw damage_error("the first entry of the Raft log is unreadable", data.directory);
    // A first start may have come no further than the identity.
    if (founding_identity(config) != data.identity)
      throw storage::storage_error{errc::data_foreign,
                                   data.directory
                                     + " was initialized with another --initial-cluster or "
                                       "--initial-cluster-token and holds no data yet: use the "
                                       "same flags again, or delete the directory"};
    data.hard.term = std::max(data.hard.term, term_t{1});
    data.hard.commit = {1};
    added.push_back(founding_entry(config, data.identity));
  } else if (config.force_new_cluster) {
    if (auto forcing = forcing_entry(data))
      added.push_back(std::move(*forcing));
    // A lone member may be an old copy too.
    if (time != nullptr)
      add_recovery(data, now_ms, added);
  }
  data.hard.settled = data.hard.settled && added.empty();
  data.log->append(data.hard, added);
  data.entries.insert(data.entries.end(), added.begin(), added.end());
}

storage::engine_listener
listener_of(std::function<void(const storage::storage_error&)> on_failure) {
  return {
    .on_background_error = std::move(on_failure),
    .on_write_stall =
      [](storage::write_stall stall) {
        if (stall == storage::write_stall::none)
          return log::info("RocksDB write stall ended", {{"column-family", stall.column_family}});
        log::warn("RocksDB write stall",
                  {{"cause", stall.cause},
                   {"column-family", stall.column_family},
                   {"writes", stall == storage::write_stall::stopped ? "stopped" : "delayed"}});
      },
    .on_warning = [](std::string_view line) { log::warn("RocksDB warning", {{"detail", line}}); }};
}

/// What the state holds is only on disk, for members that lag behind.
void read_entries(opened_data& data) {
  data.before_first = data.applied();
  if (const auto last = data.log->last().index; last > data.before_first.index)
    data.entries = data.log->read(data.before_first.index + 1, last + 1,
                                  std::numeric_limits<std::uint64_t>::max());
}

void open_state(opened_data& data, std::unique_ptr<storage::engine> engine,
                const node_config& config) {
  data.engine = std::move(engine);
  const auto budget = config.memory_budget_bytes;
  data.store = std::make_unique<mvcc::store>(
    *data.engine,
    mvcc::store_options{.head_cache_bytes = memory_plan::head_cache.of_member(budget),
                        .range_cache_bytes = memory_plan::range_cache.of_member(budget)});
}

/// In place of the state that is not to be used.
void open_nothing(opened_data& data, quarantine_record why, const node_config& config) {
  log::error(
    why.is_for_good()
      ? "member is permanently quarantined after repeated state corruption; check its disk and "
        "memory, then stop it, run `troupectl member replace` and start it with an empty data "
        "directory"
      : "member is quarantined: its state is corrupt; waiting for a snapshot from another member. "
        "If all members log this again and again, see `troupectl salvage --help`",
    {{"reason", why.reason}, {"rebuilds", std::uint64_t{why.rebuilds}}});
  // Behind what the log has let go of there is no state to go back to.
  why.applied = std::max(why.applied, data.log->before_first());
  data.quarantine = std::move(why);
  data.store.reset();
  open_state(data, std::make_unique<storage::memory_engine>(), config);
}

/// Reads all keys. @returns whether they are those that were written.
bool is_as_written(const opened_data& data) {
  mvcc::digest_walk walk{data.engine->latest(), data.store->revision(),
                         mvcc::digest_walk::scope::keys};
  while (!walk.done())
    walk.step(100'000);
  return walk.result() == data.store->digest().keys;
}

/// Reads what every start needs beside the keys.
void read_records(mvcc::store& store) {
  const auto pass_over = [](std::string_view, std::string_view) { return true; };
  const auto leases = mvcc::all_lease_keys();
  store.visit(storage::family::lease, leases.begin, *leases.end, pass_over);
  for (const auto where : {storage::family::member, storage::family::meta})
    store.visit(where, "", std::nullopt, pass_over);
  // Their constructors read their records.
  const auth::auth_store users{store};
  const quota::quota_store quotas{store};
  const v2::tree v2_keys{store};
}

/// Opens the state on the disk. @param check reads all keys. @returns why the state is not to be
/// used; empty if it is.
std::string open_own_state(opened_data& data,
                           const std::function<std::unique_ptr<storage::engine>()>& open,
                           const node_config& config, bool check) {
  std::string why;
  // A disk may fail for a moment.
  for (int attempt = 0; attempt < 2; ++attempt) {
    data.store.reset();
    data.engine.reset();
    try {
      open_state(data, open(), config);
      read_records(*data.store);
      return check && !is_as_written(data)
               ? "the keys in " + data.directory + "/state do not match the state hash"
               : "";
    } catch (const storage::storage_error& failure) {
      if (failure.code() != errc::data_damaged)
        throw;
      why = failure.what();
    }
  }
  data.store.reset();
  return why;
}

/// Refuses the start, unless there are other members to take a state from.
void require_peers(const opened_data& data, const std::optional<known_members>& known,
                   const node_config& config, const std::string& why) {
  if (!known || known->now.voters().size() < 2 || config.force_new_cluster)
    throw damage_error(why, data.directory);
}

/// Opens the log, which must reach the state: it is the only write-ahead log.
/// @param held the last entry of a state that the member may use.
/// @param on_gap called before any file changes, if the log begins after `held`.
void open_log(opened_data& data, storage::file_system& files, const node_config& config,
              std::optional<entry_id> held, const std::function<void(const std::string&)>& on_gap) {
  auto options = log_options(config, data.identity);
  options.held = held.value_or(entry_id{});
  const auto check = [&](const storage::raft_log_index& index, const storage::lost_tail& lost) {
    if (config.force_new_cluster && lost.was_synced
        && lost.last > std::max(index.last(), options.held))
      throw storage::storage_error{errc::data_damaged,
                                   "--force-new-cluster would lose the damaged entries up to "
                                     + std::to_string(lost.last.index.value) + " of the Raft log"};
    if (!held || index.term_of(held->index) == held->term
        || (index.last() < *held && *held <= lost.last))
      return;
    const auto text = fmt::format(
      "{}/state ends with entry {}, but the Raft log in {} has entries {} "
      "to {}: log and state do not belong together. A file is missing, "
      "truncated or an old copy, or a volume is not mounted",
      data.directory, held->index.value, data_directory::existing(files, data.directory).log_path(),
      index.before_first().index.value + 1, index.last().index.value);
    if (held->index >= index.before_first().index)
      throw storage::storage_error{errc::data_damaged, text};
    on_gap(text);
  };
  auto opened = recover_log(files, data.directory, options, check);
  data.log = std::move(opened.found.log);
  data.hard = opened.found.state;
  data.lost = opened.lost;
  if (held && held->index >= data.log->before_first().index
      && data.log->term_of(held->index) != held->term)
    data.log->skip_to(*held);
}

/// The last entry that this member knows to be committed.
entry_id last_committed(const opened_data& data) {
  const auto index =
    std::max(std::min(data.hard.commit, data.log->last().index), data.log->before_first().index);
  return {data.log->term_of(index).value(), index};
}

/// Opens the state and the log. Quarantines a state that is damaged, if there are other members.
/// @param inspect null, or opens the state without changing it.
void open_state_and_log(opened_data& data, storage::file_system& files, const node_config& config,
                        const std::function<std::unique_ptr<storage::engine>()>& open,
                        const std::function<std::unique_ptr<storage::engine>()>& inspect,
                        bool check_keys) {
  auto why = open_own_state(data, inspect ? inspect : open, config, check_keys);
  auto known = noted_members(files, data.directory);
  const bool is_open = data.store != nullptr;
  const auto applied = is_open ? data.applied() : entry_id{};
  // The state has newer members than the file.
  if (is_open && !why.empty())
    known = known_members{data.members(), apply::known_runs(*data.store)};
  if (!why.empty())
    require_peers(data, known, config, why);
  open_log(data, files, config, why.empty() ? std::optional{applied} : std::nullopt,
           [&](const std::string& gap) {
             if (!known || known->now.voters().size() < 2 || config.force_new_cluster)
               throw storage::storage_error{errc::data_damaged, gap};
             why = gap;
           });
  if (why.empty() && inspect)
    why = open_own_state(data, open, config, false);
  quarantine custody{files, data.directory};
  if (why.empty())
    return custody.cancel();
  require_peers(data, known, config, why);
  const bool is_in_log = is_open && data.log->term_of(applied.index) == applied.term;
  custody.begin(why, is_in_log ? applied : last_committed(data), known.value(), true);
  open_nothing(data, custody.read().value(), config);
}

/// Best effort: a failure here must not keep the member from getting a good state.
void keep_replaced_state(storage::state_files& states, const std::string& directory) try {
  if (const auto kept = states.keep_replaced(directory))
    log::warn("kept the replaced state for inspection; delete it to free its disk space",
              {{"path", *kept}});
  else
    log::warn("not keeping the replaced state: it is empty or disk space is low",
              {{"path", directory}});
} catch (const std::runtime_error& failure) {
  log::warn("failed to keep the replaced state", {{"error", failure.what()}});
}

/// What a member publishes of itself by this entry, or at least that it had that boot count.
member_run run_of(const entry& proposed) {
  const auto what = decode_command(proposed.payload);
  record::PublishMember published;
  if (proposed.kind != entry_kind::command || !what || what->kind != command_kind::publish_member
      || !published.ParseFromString(std::string{what->body.view()}))
    return {.boot = proposed.origin.boot};
  return {proposed.origin.boot, published.incarnation()};
}

void find_runs(opened_data& data) {
  data.runs = data.quarantine ? data.quarantine->members.runs : apply::known_runs(*data.store);
  for (const auto& entry : data.entries) {
    auto& newest = data.runs[entry.origin.member];
    const auto run = run_of(entry);
    if (run.boot > newest.boot || (run.boot == newest.boot && run.incarnation != 0))
      newest = run;
  }
  data.runs.erase(member_id{});
  data.runs.erase(data.identity.member);
}

/// The same again for a simulation that is told its chance.
std::uint64_t draw(const node_config& config, member_id member, boot_count boot) {
  return config.random_seed != 0 ? seed_of_boot(config.random_seed, member, boot) : draw_seed();
}

} // namespace

data_identity founding_identity(const node_config& config) {
  auto self = derive_member_id(listed_peer_urls(config), config.cluster_token);
  std::vector<member_id> members;
  for (const auto& founder : founders(config))
    members.push_back(derive_member_id(founder.peer_urls, config.cluster_token));
  if (std::ranges::find(members, self) == members.end())
    throw storage::storage_error{errc::data_foreign,
                                 "couldn't find this member in the initial cluster configuration: "
                                 "list it with its name and advertised peer URLs"};
  return {derive_cluster_id(std::move(members)), self};
}

entry_id opened_data::applied() const {
  return quarantine ? quarantine->applied : store->applied();
}

entry_id opened_data::last_applied_before() const {
  return hard.settled ? last_committed(*this) : std::max(log->last(), lost.last);
}

configuration opened_data::members() const {
  return quarantine ? quarantine->members.now
                    : apply::stored_configuration(*store, identity.cluster);
}

configuration in_force(const opened_data& data) {
  const auto newest =
    std::find_if(data.entries.rbegin(), data.entries.rend(),
                 [](const entry& each) { return each.kind == entry_kind::configuration; });
  return newest == data.entries.rend() ? data.members()
                                       : decode_configuration(newest->payload).value();
}

storage::raft_log_options log_options(const node_config& config, const data_identity& identity) {
  return {.cluster = identity.cluster,
          .member = identity.member,
          .salt = draw(config, identity.member, {}),
          .segment_bytes = config.log_segment_bytes,
          .fill_bytes = config.log_fill_bytes,
          .return_entries = false,
          // The cluster that it joins may still be rolled back.
          .suffix = identity.joined ? storage::old_segment_suffix : storage::segment_suffix};
}

engine_opener rocksdb_opener(const node_config& config) {
  storage::rocksdb_options preset;
  preset.memory_bytes = memory_plan::engine.of_member(config.memory_budget_bytes);
  preset.write_buffer_bytes =
    memory_plan::memtable_bytes(config.memory_budget_bytes, config.quota_bytes);
  preset.retries_reads = true;
  preset.skiplist_memtable = config.skiplist_memtable;
  // One flushes and three compact, also on few CPUs: reads slow down while L0 files wait.
  preset.background_jobs = 4;
  return [preset](const std::string& directory, storage::engine_listener listener) {
    auto options = preset;
    options.listener = std::move(listener);
    return std::make_unique<storage::rocksdb_engine>(directory, options);
  };
}

engine_opener rocksdb_inspector() {
  return [](const std::string& directory,
            const storage::engine_listener&) -> std::unique_ptr<storage::engine> {
    if (!storage::has_table_files(directory))
      return std::make_unique<storage::memory_engine>();
    return std::make_unique<storage::rocksdb_engine>(
      directory, storage::rocksdb_options{.memory_bytes = std::size_t{8} << 20,
                                          .access = storage::store_access::read,
                                          .retries_reads = true});
  };
}

opened_data open_data(const node_config& config, storage::file_system& files,
                      const engine_opener& open_engine, storage::state_files& states,
                      std::function<void(const storage::storage_error&)> on_store_failure,
                      const engine_opener& inspect, const clock* time) {
  auto root = absolute_path(config.data_dir);
  data_directory directory{files, root.string()};
  if (!config.force_new_cluster)
    refuse_diverged(files, root.string());
  opened_data data;
  data.directory = root.string();
  if (auto known = directory.identity()) {
    data.identity = *known;
  } else {
    data.identity = founding_identity(config);
    directory.found(data.identity);
  }
  quarantine custody{files, root.string()};
  installation incoming{files, root.string()};
  // First: whoever is interrupted between the two completes the other by itself.
  if (incoming.decided()) {
    // The old state is intact until the quarantine ends.
    if (const auto known = custody.read();
        (known && known->active) || !read_scrub(files, data.directory).damaged.empty())
      keep_replaced_state(states, directory.state_path());
    custody.end();
  }
  const bool has_just_come = incoming.complete(config, states);
  if (auto known = custody.read();
      known && known->active && !(known->may_reopen && config.force_new_cluster)) {
    if (config.force_new_cluster)
      throw storage::storage_error{
        errc::data_damaged, data.directory + ": the state is corrupt (" + known->reason
                              + "): use --force-new-cluster on another member, or `troupectl "
                                "salvage` on all directories"};
    // If its state has diverged, its log may have what no other member has.
    open_log(data, files, config, known->may_reopen ? std::optional{known->applied} : std::nullopt,
             [](const std::string&) {});
    open_nothing(data, std::move(*known), config);
  } else {
    auto listener = listener_of(on_store_failure);
    listener.on_flush = [events = data.flush_events](bool begun) {
      if (auto seen = events->load(); (seen % 2 == 0) == begun)
        events->compare_exchange_strong(seen, seen + 1);
    };
    auto open = [&] { return open_engine(directory.state_path(), listener); };
    // Held for a moment only: whether another node runs here this says better than the state, which
    // is opened first.
    files.make_directory(directory.log_path());
    files.lock_directory(directory.log_path());
    // What has just come was checked on the way, and the leader does not wait for ever.
    const bool check = config.check_state && !has_just_come;
    std::function<std::unique_ptr<storage::engine>()> read_only;
    if (inspect)
      read_only = [&] { return inspect(directory.state_path(), listener); };
    open_state_and_log(data, files, config, open, read_only, check);
  }
  data.features = {.level = data.store->feature_level(),
                   .bootstrap = bootstrap_id_of(data.members())};
  if (!data.features.bootstrap)
    data.features.bootstrap = read_bootstrap_id(files, data.directory);
  data.staging = states.prepare_staging(directory.state_path());
  read_entries(data);
  find_runs(data);
  // It may have been added again, which only its peers know.
  if (config.auto_rejoin && data.members().removed.contains(data.identity.member))
    throw storage::storage_error{errc::data_outdated,
                                 data.directory
                                   + ": the member has been permanently removed from the cluster"};
  check_not_removed(data.members(), data.identity.member, data.directory);
  if (const auto warning = check_initial_cluster(config, data.identity, in_force(data),
                                                 data.hard.boot != boot_count{}))
    log::warn(*warning, {{"data-dir", data.directory}});
  start_boot(data, config, time);
  if (config.force_new_cluster)
    clear_diverged(files, data.directory);
  data.incarnation = draw(config, data.identity.member, data.hard.boot);
  return data;
}

} // namespace troupe
