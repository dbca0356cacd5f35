#include "actors/node/data/restored_directory.hpp"

#include "actors/node/data/etcd_files.hpp"
#include "actors/node/data/file_owner.hpp"
#include "actors/node/data/identity.hpp"
#include "actors/node/data/log_directory.hpp"
#include "actors/node/data/member_directory.hpp"
#include "actors/node/data/seed.hpp"
#include "messages/feature_commands.hpp"
#include "messages/membership.hpp"
#include "messages/raft.hpp"
#include "storage/backup/backup_file.hpp"
#include "storage/changes/replayer.hpp"
#include "storage/engine/rocksdb_engine.hpp"
#include "storage/etcd/database.hpp"
#include "storage/mvcc/store_summary.hpp"
#include "storage/raft_log/raft_log.hpp"
#include "storage/requests/recovery.hpp"
#include "storage/storage_error.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <filesystem>
#include <utility>

namespace troupe {

namespace {

namespace fs = std::filesystem;
using storage::storage_error;

const std::string lock_name = "LOCK";

/// The files that a restore writes beside the volumes, apart from its lock and its marker.
const std::array<std::string, 2> identity_names{
  data_directory::identity_name, std::string{data_directory::identity_name} + ".new"};

/// Hidden files, lost+found and a lock file leave a directory empty.
bool is_content(const std::string& name) {
  return !name.starts_with('.') && name != "lost+found" && name != lock_name;
}

/// Returns the names in a directory that `selects` accepts; none if there is no directory.
std::vector<std::string> names_in(const fs::path& directory,
                                  bool (*selects)(const std::string&) = is_content) {
  std::vector<std::string> names;
  if (fs::exists(directory))
    for (const auto& found : fs::directory_iterator{directory})
      if (auto name = found.path().filename().string(); selects(name))
        names.push_back(std::move(name));
  return names;
}

/// Where a restore writes.
struct target {
  fs::path root;
  fs::path log;

  /// These may be symlinks or mount points, so they are emptied and not removed.
  std::array<fs::path, 3> volumes() const {
    return {root / "state", root / "log", log};
  }

  /// The names in `root` that neither are nor lead to one of the volumes. Self-signed certificates,
  /// which a failed first start leaves behind, and the guard with its stamp do not count.
  std::vector<std::string> other_names() const {
    auto names = names_in(root);
    std::erase_if(names, [&](const std::string& name) {
      return name == "state" || name == "log" || name == data_directory::fixtures_name
             || name.starts_with(member_stamp_name) || is_within(log, root / name)
             || holds_only_guard(root / name);
    });
    return names;
  }

  bool holds_only_guard(const fs::path& directory) const {
    const auto guard = root / etcd_guard_path;
    return directory == guard.parent_path() && fs::is_directory(directory)
           && std::ranges::all_of(names_in(directory), [&](const std::string& name) {
                return (name == "snap" || name == "snap.new")
                       && fs::is_regular_file(directory / name);
              });
  }
};

/// Durably removes what a restore writes, except for the marker of an unfinished one.
void remove_content(const target& where, storage::file_system& files) {
  for (const auto& volume : where.volumes()) {
    if (!fs::exists(volume))
      continue;
    for (const auto& name : names_in(volume, is_data_name))
      fs::remove_all(volume / name);
    fs::remove(volume / lock_name);
    files.sync_directory(volume.string());
  }
  fs::remove(where.root / member_stamp_name);
  if (const auto guard = where.root / etcd_guard_path; fs::is_regular_file(guard))
    fs::remove(guard);
  for (const auto& name : identity_names)
    fs::remove(where.root / name);
  files.sync_directory(where.root.string());
}

/// What makes ids of members that restore alike alike, and all others different.
std::string token_of(const restore_order& order, const std::string& digest) {
  return order.cluster_token + "\n" + digest + std::to_string(order.rules.bump_revision)
         + (order.rules.mark_compacted ? "c" : "") + (order.recovery ? "r" : "");
}

struct founding {
  data_identity identity;
  configuration first;
};

founding found_cluster(const restore_order& order, const std::string& digest) {
  founding result;
  const auto token = token_of(order, digest);
  std::vector<member_id> ids;
  for (const auto& member : order.initial_cluster) {
    const auto id = derive_member_id(member.peer_urls, token);
    ids.push_back(id);
    result.first.members[id] = {.peer_urls = member.peer_urls, .name = member.name};
    if (member.name == order.name)
      result.identity.member = id;
  }
  result.identity.cluster = derive_cluster_id(std::move(ids));
  result.first.cluster = result.identity.cluster;
  if (!decode_configuration(encode(result.first)))
    throw storage_error{errc::data_foreign, "names and URLs of members must be UTF-8"};
  return result;
}

/// No entry leads to the restored state, so it stands for one of its own: the log begins behind it,
/// and who joins later is sent the state.
constexpr entry_id restored_entry{{1}, {1}};

/// As the first start of a founding member leaves it, but for the start and what comes before.
void write_log(const founding& cluster, bool recovers, const std::string& path,
               storage::file_system& files) {
  const auto opened = storage::raft_log::open(
    files, path,
    {.cluster = cluster.identity.cluster, .member = cluster.identity.member, .salt = draw_seed()});
  const entry_id first{restored_entry.term, restored_entry.index + 1};
  std::vector entries{entry{.id = first,
                            .kind = entry_kind::configuration,
                            .origin = {},
                            .payload = encode(cluster.first)}};
  if (recovers)
    entries.push_back({.id = {first.term, first.index + 1},
                       .kind = entry_kind::command,
                       .payload = encode_raise_feature_level(apply::recovery_feature_level)});
  const hard_state hard{.term = first.term, .commit = entries.back().id.index};
  opened.log->skip_to(restored_entry);
  opened.log->append(hard, entries);
}

void store_recovery(storage::engine& engine, const restore_order& order,
                    const backup::description& source) {
  auto recovery = *order.recovery;
  recovery.set_is_bumped(order.rules.bump_revision > 0);
  if (recovery.moment_ms() == 0) {
    // etcd's snapshots record no time.
    const auto taken = source.taken_at != 0
                         ? std::chrono::sys_seconds{std::chrono::seconds{source.taken_at}}
                         : std::chrono::file_clock::to_sys(fs::last_write_time(order.backup));
    recovery.set_moment_ms(taken.time_since_epoch() / std::chrono::milliseconds{1});
  }
  const auto batch = engine.make_batch();
  batch->put(storage::family::meta, mvcc::recovery_key, recovery.SerializeAsString());
  engine.write(*batch);
  engine.flush();
}

/// Writes the source's state into an empty engine, and sets `from`, `state` and `imported` of the
/// result. @returns a digest that identifies the source.
using state_loader = std::function<std::string(storage::engine&, const backup::restore_rules&,
                                               restored_directory& result)>;

/// Fills an empty directory; its identity comes last.
restored_directory fill(data_directory& directory, const state_loader& load,
                        const restore_order& order, const fs::path& log,
                        storage::file_system& files) {
  restored_directory result;
  std::string digest;
  {
    storage::rocksdb_engine engine{directory.state_path(), {.yields_to_writes = false}};
    auto rules = order.rules;
    rules.applied = restored_entry;
    if (order.replay) {
      load(engine, {.applied = restored_entry}, result);
      changes::replayer replayer{engine};
      order.replay(replayer, result, rules);
      result.state = replayer.finish(rules);
      digest = replayer.state_id() + "/" + std::to_string(result.state.revision) + "/";
    } else {
      digest = load(engine, rules, result);
    }
    if (order.recovery)
      store_recovery(engine, order, result.from);
    result.store_bytes = engine.sizes().on_disk;
  }
  const auto cluster = found_cluster(order, digest);
  fs::create_directories(log.parent_path());
  write_log(cluster, order.recovery != nullptr, log.string(), files);
  directory.found(cluster.identity);
  directory.record_log_path(log.string());
  result.identity = cluster.identity;
  if (result.imported && order.confirm_import)
    order.confirm_import(*result.imported);
  return result;
}

void check_order(const restore_order& order) {
  if (order.name.empty())
    throw storage_error{errc::data_foreign, "--name must not be empty"};
  const auto is_own = [&](const founding_member& member) { return member.name == order.name; };
  if (std::ranges::count_if(order.initial_cluster, is_own) != 1)
    throw storage_error{errc::data_foreign, "couldn't find local name \"" + order.name
                                              + "\" in the initial cluster configuration"};
}

target target_of(const restore_order& order) {
  const auto root = absolute_path(order.data_dir);
  return {root, order.wal_dir.empty() ? root / "log" : absolute_path(order.wal_dir)};
}

void check_target(const target& where) {
  refuse_etcd_data(where.root);
  const bool unfinished = fs::exists(where.root / data_directory::restoring_name);
  if (!unfinished
      && !(where.other_names().empty() && names_in(where.root / "state", is_data_name).empty()
           && names_in(where.root / "log", is_data_name).empty()))
    throw storage_error{errc::data_foreign, "data-dir \"" + where.root.string()
                                              + "\" not empty or could not be read; restore into a "
                                                "new or empty directory"};
  for (const auto& name : where.other_names())
    if (name != data_directory::restoring_name && std::ranges::count(identity_names, name) == 0)
      throw storage_error{errc::data_foreign, "data-dir \"" + where.root.string()
                                                + "\" is not empty: beside an incomplete restore "
                                                  "it holds "
                                                + name + "; move that elsewhere"};
  // Files outside the data directory may be another member's, even after an unfinished restore.
  if (!unfinished || !is_within(where.log, where.root) || where.log == where.root)
    check_new_wal_dir(where.log, where.root);
}

restored_directory make_directory(const restore_order& order, storage::file_system& files,
                                  const state_loader& load) {
  const auto where = target_of(order);
  const auto& root = where.root;
  check_target(where);
  // Children before their parents: a failed restore removes the directories that it created.
  std::vector<fs::path> created;
  for (auto path : {root / etcd_guard_path, root / "state", where.log})
    for (; !fs::exists(fs::symlink_status(path)); path = path.parent_path())
      created.push_back(path);
  fs::create_directories(root.parent_path());
  data_directory directory{files, root.string()};
  auto lock = files.lock_directory(root.string());
  const auto finish = [&] {
    fs::remove(root / lock_name);
    lock.reset();
  };
  remove_content(where, files);
  try {
    directory.begin_restore();
    auto result = fill(directory, load, order, where.log, files);
    stamp_member_directory(files, root);
    if (!is_within(where.log, root))
      give_to_owner(where.log, root);
    // A volume may be a link, or have an owner while the data directory is new.
    for (const auto& each : {root, root / "state", where.log})
      give_to_owner(each);
    directory.end_restore();
    finish();
    return result;
  } catch (...) {
    remove_content(where, files);
    directory.end_restore();
    finish();
    std::error_code not_empty;
    for (const auto& path : created)
      fs::remove(path, not_empty);
    throw;
  }
}

restored_directory restore_troupe_backup(const restore_order& order, storage::file_system& files) {
  auto file = backup::open_file(order.backup);
  std::uint64_t done = 0;
  backup::backup_reader reader{order.backup,
                               [&](std::span<std::byte> out) {
                                 const auto got = file.from(out);
                                 done += got;
                                 if (order.on_progress)
                                   order.on_progress(done, file.bytes);
                                 return got;
                               },
                               order.skip_digest};
  return make_directory(order, files, [&](auto& engine, const auto& rules, auto& result) {
    result.from = reader.about();
    result.state = backup::restore_state(reader, engine, rules);
    result.source_members =
      reader.all().records[static_cast<std::size_t>(backup::section::member) - 1];
    return reader.digest();
  });
}

restored_directory restore_etcd_file(const restore_order& order, storage::file_system& files) {
  const etcd::database source{order.backup};
  // A running etcd overwrites the pages of its database while they are read.
  if (!source.has_trailer() && !source.file().try_lock_shared())
    throw storage_error{errc::data_locked,
                        order.backup
                          + " is locked: etcd is still running; stop it, or take a snapshot"};
  return make_directory(order, files, [&](auto& engine, const auto& rules, auto& result) {
    if (!order.skip_digest)
      source.check_trailer(order.import_options.on_progress);
    const auto& report =
      result.imported.emplace(etcd::import_database(source, engine, rules, order.import_options));
    result.from.revision = report.revision;
    result.from.compacted = report.compacted;
    result.state = report.state;
    result.source_members = source.count_members();
    return report.content_digest;
  });
}

} // namespace

void check_restore_order(const restore_order& order) {
  check_order(order);
  check_target(target_of(order));
}

restored_directory restore_backup(const restore_order& order, storage::file_system& files) {
  check_order(order);
  return etcd::is_etcd_file(order.backup) ? restore_etcd_file(order, files)
                                          : restore_troupe_backup(order, files);
}

} // namespace troupe
