#include "apps/troupectl/etcdctl/offline.hpp"

#include "actors/node/data/stopped_store.hpp"
#include "apps/troupectl/command_line/exit.hpp"
#include "apps/troupectl/transfer/restoring.hpp"
#include "storage/backup/backup_file.hpp"
#include "storage/etcd/file_hashes.hpp"
#include "storage/etcd/import.hpp"
#include "storage/mvcc/digest.hpp"
#include "storage/mvcc/record.hpp"
#include "storage/storage_error.hpp"

#include <filesystem>
#include <ostream>
#include <thread>
#include <unordered_map>

namespace troupe::ctl {

namespace {

/// Returns the revision that `--rev` selects.
std::int64_t revision_to_hash(std::int64_t wanted, std::int64_t newest, std::int64_t compacted) {
  if (wanted > newest)
    throw storage::storage_error{errc::future_revision, ""};
  if (wanted > 0 && wanted < compacted)
    throw storage::storage_error{errc::compacted, ""};
  return wanted > 0 ? wanted : newest;
}

/// Replays the history, with the keys but not the values in memory.
kv_hash_status hash_of_backup(const std::string& path, std::int64_t wanted) {
  backup::backup_reader reader{path, backup::open_file(path).from};
  const auto& about = reader.about();
  const auto at = revision_to_hash(wanted, about.revision, about.compacted);
  std::unordered_map<std::string, std::uint64_t> hashes;
  for (backup::record record; reader.next(record);) {
    if (record.of == backup::section::data)
      hashes[std::string{record.key}] = mvcc::hash_of_version(record.key, record.value);
    if (record.of != backup::section::events)
      continue;
    const auto main = mvcc::decode_event_key(record.key).main;
    const auto event = mvcc::decode_event(record.value);
    if (main <= about.compacted || main > at || !event.replaced.empty())
      continue;
    if (event.kind == mvcc::event_record::type::deletion)
      hashes.erase(std::string{event.key});
    else
      hashes[std::string{event.key}] = mvcc::hash_of_version(event.key, record.version);
  }
  std::uint64_t sum = 0;
  for (const auto& [key, hash] : hashes)
    sum += hash;
  return {mvcc::short_hash(sum), at, about.compacted};
}

kv_hash_status hash_of_store(const std::filesystem::path& data_dir, std::int64_t wanted) {
  stopped_store stopped{data_dir};
  const auto pinned = stopped.store().pin();
  const auto& state = pinned->state();
  const auto at = revision_to_hash(wanted, state.revision, state.compacted);
  mvcc::digest_walk walk{pinned->view(), at, mvcc::digest_walk::scope::keys};
  while (!walk.done())
    walk.step(SIZE_MAX);
  return {mvcc::short_hash(walk.result()), at, state.compacted};
}

kv_hash_status hash_of_path(const std::filesystem::path& path, std::int64_t wanted) {
  if (std::filesystem::is_directory(path))
    return hash_of_store(path, wanted);
  // In a Troupe data directory, member/snap is a file.
  if (path.string().ends_with("member/snap/db")
      && std::filesystem::is_regular_file(path.parent_path()))
    return hash_of_store(path / "../../..", wanted);
  if (!std::filesystem::exists(path))
    throw command_failed(exit_error, "stat " + path.string() + ": no such file or directory");
  if (!etcd::is_etcd_file(path))
    return hash_of_backup(path, wanted);
  const auto found = etcd::hash_kv(path, wanted > 0 ? std::optional{wanted} : std::nullopt);
  return {found.hash, found.revision, found.compacted};
}

/// Returns false if the directory is in use.
bool try_defragment(const std::string& data_dir) try {
  stopped_store{data_dir}.defragment();
  return true;
} catch (const storage::storage_error& error) {
  if (error.code() != errc::data_locked)
    throw;
  return false;
}

} // namespace

int offline_defrag(context& it) {
  const auto& data_dir = it.flags().text("data-dir");
  if (data_dir.empty())
    throw command_failed(exit_error, "required flag(s) \"data-dir\" not set");
  try {
    for (int attempt = 0; !try_defragment(data_dir); ++attempt) {
      if (attempt == 0)
        it.err << "waiting for the member to stop and release its lock on " << it.for_err(data_dir)
               << ". To defragment a running member, use `etcdctl defrag` without --data-dir.\n";
      std::this_thread::sleep_for(std::chrono::milliseconds{100});
    }
  } catch (const std::runtime_error& error) {
    throw command_failed(exit_error,
                         "Failed to defragment etcd data[" + data_dir + "] (" + error.what() + ")");
  }
  return exit_success;
}

int offline_hashkv(context& it) try {
  if (it.arguments.size() != 1)
    throw command_failed(exit_error,
                         "accepts 1 arg(s), received " + std::to_string(it.arguments.size()));
  it.display().kv_hash(hash_of_path(it.arguments[0], it.flags().integer("rev")));
  return exit_success;
} catch (const storage::storage_error& error) {
  if (error.code() == errc::compacted)
    throw command_failed(exit_error, "mvcc: required revision has been compacted");
  if (error.code() == errc::future_revision)
    throw command_failed(exit_error, "mvcc: required revision is a future revision");
  rethrow_restore_error();
} catch (...) {
  rethrow_restore_error();
}

} // namespace troupe::ctl
