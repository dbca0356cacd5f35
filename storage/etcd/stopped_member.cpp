#include "storage/etcd/stopped_member.hpp"

#include "storage/etcd/database.hpp"
#include "storage/etcd/wal_reader.hpp"
#include "storage/storage_error.hpp"

#include <algorithm>
#include <filesystem>
#include <sstream>

namespace troupe::etcd {

namespace {

using storage::storage_error;

std::filesystem::path snap_directory(const std::string& data_dir) {
  return std::filesystem::path{data_dir} / "member" / "snap";
}

std::string existing_database(const std::string& data_dir) {
  const auto path = snap_directory(data_dir) / "db";
  // Any other error is reported when the file is opened.
  if (std::error_code error; !std::filesystem::exists(path, error) && !error)
    throw storage_error{errc::data_foreign,
                        data_dir + " is not an etcd data directory: it has no member/snap/db"};
  return path.string();
}

struct snap_file {
  std::uint64_t index = 0;
  std::string path;
};

/// The file named [TERM-]INDEX`suffix` with the highest index; empty if there is none.
snap_file newest_file(const std::filesystem::path& directory, std::string_view suffix) {
  snap_file newest;
  std::error_code error;
  for (std::filesystem::directory_iterator found{directory, error}, end; !error && found != end;
       found.increment(error)) {
    const auto name = found->path().filename().string();
    const auto index = parse_file_number(name.substr(name.find('-') + 1, 16)).value_or(0);
    if (name.ends_with(suffix) && index > newest.index)
      newest = {index, found->path().string()};
  }
  if (error)
    throw storage_error{errc::io_error, directory.string() + ": " + error.message()};
  return newest;
}

/// A Raft snapshot holds the v2 store as JSON, with the clients' keys below /1.
bool holds_v2_keys(const input_file& raft_snapshot) {
  std::string bytes;
  raft_snapshot.append(0, raft_snapshot.size(), bytes);
  return bytes.contains(R"("Path":"/1/)");
}

/// A removed member's database is consistent with its WAL, but lacks the cluster's later writes.
void refuse_removed(const database& source, member_id member, const std::string& data_dir) {
  std::ostringstream id;
  id << std::hex << member.value;
  // etcd 3.4's restore keeps the list of removed members, and may give out the same ids again.
  if (source.find(bucket::members_removed, id.str()) && !source.find(bucket::members, id.str()))
    throw storage_error{errc::data_outdated,
                        "the etcd member " + id.str() + " in " + data_dir
                          + " was removed from its cluster, and lacks all later writes; use the "
                            "directory of a current member"};
}

} // namespace

stopped_member::stopped_member(const std::string& data_dir, const std::string& wal_dir)
    : lock_(existing_database(data_dir)) {
  if (!lock_.try_lock_shared())
    throw storage_error{errc::data_locked,
                        lock_.path()
                          + " is locked: etcd is still running; stop it, or take a snapshot"};
  const database source{lock_.path()};
  consistent_index_ = source.find_number(bucket::meta, consistent_index_key);
  cluster_size_ = source.count_members();
  const auto refuse = [&](const std::string& what, std::uint64_t index, const char* note = "") {
    throw storage_error{errc::data_outdated,
                        "the database in " + data_dir + " ends at index "
                          + std::to_string(consistent_index_) + ", but " + what + " at index "
                          + std::to_string(index)
                          + "; start etcd once and stop it cleanly, or take a snapshot" + note};
  };
  if (const auto index = newest_file(snap_directory(data_dir), ".snap.db").index;
      index > consistent_index_)
    refuse("member/snap holds a newer one that ends", index);
  const auto v2_store = newest_file(snap_directory(data_dir), ".snap");
  const auto log = read_wal(
    wal_dir.empty() ? (std::filesystem::path{data_dir} / "member" / "wal").string() : wal_dir,
    consistent_index_, v2_store.index);
  refuse_removed(source, log.member, data_dir);
  if (log.first_write)
    refuse("the WAL holds writes that it lacks, the first", *log.first_write,
           " (with etcd 3.4, put a key just before the stop: it does not record the index of a "
           "lease grant, a compaction or a request that changes no key)");
  if (log.snapshot_index > consistent_index_)
    refuse("the WAL records a Raft snapshot", log.snapshot_index);
  if (log.last_index < consistent_index_)
    refuse("the WAL is incomplete or is another member's: it ends", log.last_index);
  member_ = log.member;
  cluster_ = log.cluster;
  has_v2_keys_ =
    log.has_v2_write || (v2_store.index > 0 && holds_v2_keys(input_file{v2_store.path}));
}

} // namespace troupe::etcd
