#include "actors/node/data/data_directory.hpp"

#include "actors/node/data/known_members.hpp"
#include "messages/ensure.hpp"
#include "messages/proto/record.pb.h"
#include "storage/checkpoint/state_files.hpp"
#include "storage/fs/whole_file.hpp"
#include "storage/raft_log/raft_log_segment.hpp"
#include "storage/storage_error.hpp"

#include <algorithm>
#include <filesystem>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <span>

namespace troupe {

namespace {

using storage::storage_error;

/// Far more than an identity with the longest path takes.
constexpr std::size_t max_identity_bytes = 8192;

/// The content of the file `identity`.
struct identity_file {
  /// Absolute, or relative to the data directory. Empty: the log is in `log/`.
  std::string log_path;
  /// Protobuf troupe.record.Identity.
  std::string record;
};

/// A log path comes first, between two zero bytes. That is not valid protobuf, so releases without
/// --wal-dir refuse the directory instead of starting with an empty log.
identity_file read_identity(storage::file_system& files, const std::string& path) {
  std::string bytes(max_identity_bytes, '\0');
  const auto file = files.open(path, storage::open_mode::existing);
  bytes.resize(file->read(0, std::as_writable_bytes(std::span{bytes})));
  const auto end = bytes.find('\0', 1);
  if (!bytes.starts_with('\0') || end == std::string::npos)
    return {.log_path = {}, .record = bytes};
  return {.log_path = bytes.substr(1, end - 1), .record = bytes.substr(end + 1)};
}

void write_identity(storage::file_system& files, const std::string& directory,
                    const identity_file& content) {
  const auto bytes =
    content.log_path.empty() ? content.record : '\0' + content.log_path + '\0' + content.record;
  storage::write_whole_file(files, directory, data_directory::identity_name,
                            std::as_bytes(std::span{bytes}));
}

/// `log/` and `state/` without data are normal in a new data directory: they may be mount points.
void check_empty(const storage::file_system& files, const std::string& directory,
                 const std::string& name) {
  if (name == "log" && std::filesystem::is_regular_file(directory + "/log"))
    return;
  std::string found = name + "/";
  try {
    if (std::ranges::none_of(files.list(directory + "/" + name), is_data_name))
      return;
  } catch (const storage_error& failure) {
    found = failure.what();
  }
  throw storage_error{errc::data_foreign, directory + " holds data (" + found
                                            + ") but no file `identity`: restore the whole "
                                              "directory, or use an empty one. `troupectl "
                                              "salvage` saves what is readable in this one"};
}

std::optional<data_identity> segment_owner(storage::file_system& files,
                                           const std::filesystem::path& path) {
  const auto number = storage::parse_segment_file_name(path.filename().string());
  const auto header =
    number
      ? storage::read_segment_header(*files.open(path, storage::open_mode::existing), path, *number)
      : std::nullopt;
  return header ? std::optional{data_identity{header->cluster, header->member}} : std::nullopt;
}

/// Refuses a directory that was copied over one of another cluster. @pre `members` is the other's.
void refuse_leftovers(storage::file_system& files, const std::string& path,
                      const std::filesystem::path& log, const data_identity& own) {
  std::vector<std::string> leftovers;
  bool has_own_log = false;
  for (const auto& name : files.list(log)) {
    const auto owner = segment_owner(files, log / name);
    has_own_log |= owner && owner->cluster == own.cluster;
    if (owner && owner->cluster != own.cluster)
      leftovers.push_back(log / name);
  }
  for (const auto& name : files.list(path))
    if (is_member_file(name) && name != data_directory::identity_name)
      leftovers.push_back(std::filesystem::path{path} / name);
  if (has_own_log)
    throw storage_error{errc::data_foreign,
                        fmt::format("{} has leftover files of another cluster ({}): it was copied "
                                    "over an old data directory. Move it away, and restore or copy "
                                    "the data into an empty directory",
                                    path, fmt::join(leftovers, ", "))};
}

/// Returns whether `members` and the log, which have checksums, agree on another identity.
bool is_contradicted(storage::file_system& files, const data_directory& directory,
                     const std::string& path, const data_identity& claimed) {
  const auto noted = noted_members(files, path);
  const auto knows = [&](const data_identity& one) {
    return noted->now.cluster == one.cluster
           && (noted->now.contains(one.member) || noted->now.removed.contains(one.member));
  };
  if (!noted || knows(claimed))
    return false;
  const auto owner = log_owner(files, directory.log_path());
  if (owner && !noted->now.members.empty() && noted->now.cluster != claimed.cluster)
    refuse_leftovers(files, path, directory.log_path(), claimed);
  return owner && knows(*owner)
         && (owner->cluster != claimed.cluster || owner->member != claimed.member);
}

} // namespace

std::optional<data_identity> log_owner(storage::file_system& files, const std::string& log_path) {
  if (!std::filesystem::is_directory(log_path))
    return std::nullopt;
  for (const auto& name : files.list(log_path))
    if (const auto owner = segment_owner(files, std::filesystem::path{log_path} / name))
      return owner;
  return std::nullopt;
}

storage_error damage_error(const std::string& what, const std::string& data_dir) {
  return {errc::data_damaged,
          what
            + ". If the other members have a quorum, run `troupectl member replace` and start this "
              "one with an empty data directory. Otherwise keep "
            + data_dir
            + ", and start the stopped members or restart an intact one with --force-new-cluster. "
              "If none is intact, run `troupectl salvage` on the directories of all members"};
}

bool is_member_file(std::string_view name) {
  return name == data_directory::identity_name || name == "bootstrap-id" || name == "forced"
         || name == "installation" || name == "members" || name == "quarantine" || name == "log-end"
         || name == "diverged" || name == "lost-tail" || name == "scrub" || name == "witness";
}

bool is_data_name(const std::string& name) {
  return (storage::is_store_file(name) && name != "LOCK") || storage::is_log_file(name)
         || storage::is_staging_name(name);
}

data_directory::data_directory(storage::file_system& files, std::string path)
    : files_(files), path_(std::move(path)) {
  files_.make_directory(path_);
}

std::optional<data_identity> data_directory::identity() const {
  auto names = files_.list(path_);
  const auto has = [&](const char* name) { return std::ranges::contains(names, name); };
  if (has(restoring_name))
    throw storage_error{errc::data_damaged,
                        path_
                          + " holds an incomplete snapshot restore: run `troupectl snapshot "
                            "restore` again, which replaces its content"};
  if (has(disowned_name))
    throw storage_error{
      errc::data_outdated,
      path_
        + " was emptied or is an old copy, and can no longer be used: remove the "
          "member from the cluster, delete the directory, then add the member "
          "again. If the others have no quorum without it, see `troupectl status` there"};
  if (!has(identity_name)) {
    for (const char* name : {"log", "state"})
      if (has(name))
        check_empty(files_, path_, name);
    return std::nullopt;
  }
  record::Identity stored;
  bool whole = stored.ParseFromString(read_identity(files_, identity_path()).record);
  const data_identity result{{stored.cluster_id()}, {stored.member_id()}, stored.joined()};
  if (!whole || stored.cluster_id() == 0 || stored.member_id() == 0
      || is_contradicted(files_, *this, path_, result))
    throw damage_error(identity_path() + " is corrupt", path_);
  return result;
}

void data_directory::found(const data_identity& identity) {
  record::Identity stored;
  stored.set_cluster_id(identity.cluster.value);
  stored.set_member_id(identity.member.value);
  stored.set_joined(identity.joined);
  write_identity(files_, path_, {.log_path = {}, .record = stored.SerializeAsString()});
}

std::string data_directory::log_path() const {
  std::string recorded;
  if (storage::holds_name(files_, path_, identity_name))
    recorded = read_identity(files_, identity_path()).log_path;
  return (std::filesystem::path{path_} / (recorded.empty() ? "log" : recorded)).string();
}

void data_directory::record_log_path(const std::string& path) {
  auto content = read_identity(files_, identity_path());
  // A log inside the data directory moves with it.
  content.log_path = path.starts_with(path_ + "/") ? path.substr(path_.size() + 1) : path;
  if (content.log_path == "log")
    content.log_path.clear();
  write_identity(files_, path_, content);
}

void data_directory::disown(const std::string& why) {
  storage::write_whole_file(files_, path_, disowned_name, std::as_bytes(std::span{why}));
}

void data_directory::begin_restore() {
  if (!storage::holds_name(files_, path_, restoring_name))
    files_.open(path_ + "/" + restoring_name, storage::open_mode::create);
  files_.sync_directory(path_);
}

void data_directory::end_restore() {
  // First all that was made, then that it counts.
  files_.sync_directory(path_);
  files_.remove(path_ + "/" + restoring_name);
  files_.sync_directory(path_);
}

} // namespace troupe
