#include "actors/node/data/nested_directory.hpp"

#include "actors/node/data/data_directory.hpp"
#include "actors/node/data/etcd_files.hpp"
#include "actors/node/data/known_members.hpp"
#include "actors/node/data/member_directory.hpp"
#include "actors/runtime/log/log.hpp"
#include "storage/checkpoint/state_files.hpp"
#include "storage/fs/whole_file.hpp"

#include <chrono>
#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <thread>

namespace troupe {

namespace {

namespace fs = std::filesystem;

constexpr const char* in_use_name = "member-in-use";
constexpr const char* founded_name = "member-founded";

/// Also gives a kubelet the time to stop this process, if kubeadm restores the old manifest next.
constexpr std::chrono::seconds quiet_period{5};

fs::path outer_of(const fs::path& data_dir) {
  return data_dir.parent_path().parent_path();
}

bool is_nested(const fs::path& data_dir) {
  return outer_of(data_dir) / nested_data_path == data_dir;
}

/// Returns a text that a copy of the directory does not share. A copy may reuse its inode number,
/// so that serves only on file systems without creation times.
std::string origin_of(const fs::path& directory) {
  struct statx found{};
  ::statx(AT_FDCWD, directory.c_str(), 0, STATX_BTIME | STATX_INO, &found);
  return (found.stx_mask & STATX_BTIME) != 0
           ? fmt::format("troupe-in-use-1 {}.{:09}", found.stx_btime.tv_sec,
                         found.stx_btime.tv_nsec)
           : fmt::format("troupe-in-use-1 inode {}", found.stx_ino);
}

/// A restore overwrites the marker in place, so a damaged one counts as another directory's.
bool was_replaced(storage::file_system& files, const fs::path& data_dir) {
  const auto outer = outer_of(data_dir);
  return fs::exists(outer / in_use_name)
         && storage::read_intact_file(files, outer.string(), in_use_name) != origin_of(data_dir);
}

/// Grows while files are copied into the directory.
std::uintmax_t extent_of(const fs::path& directory) {
  std::uintmax_t result = 0;
  std::error_code gone;
  for (fs::recursive_directory_iterator each{directory,
                                             fs::directory_options::skip_permission_denied, gone};
       each != fs::end(each); each.increment(gone))
    result += 1 + each->file_size(gone);
  return result;
}

// A member exits as soon as its directory is deleted, and is restarted during the copy.
void await_restore(const fs::path& outer) {
  log::warn("the data directory was replaced while the member ran; waiting until its files stop "
            "changing",
            {{"path", outer}});
  for (auto before = extent_of(outer);;) {
    std::this_thread::sleep_for(quiet_period);
    if (const auto now = extent_of(outer); std::exchange(before, now) == now)
      return;
  }
}

// The identity goes last, so the next start completes an interrupted move.
void move_member(storage::file_system& files, const fs::path& outer, const fs::path& data_dir) {
  const auto refuse = [&](const std::string& why) {
    throw storage::storage_error{errc::data_foreign,
                                 fmt::format("cannot move the member in {} to {}: {}",
                                             outer.string(), data_dir.string(), why)};
  };
  if (fs::exists(data_dir / data_directory::identity_name))
    refuse("both directories have a member. Move one of them away");
  const auto source = data_directory::existing(files, outer.string());
  const auto lock =
    fs::exists(source.log_path()) ? files.lock_directory(source.log_path()) : nullptr;
  check_member_directory(outer);
  std::vector<std::string> names;
  for (const auto& name : files.list(outer.string())) {
    if (name == data_directory::identity_name
        || !(is_member_file(name) || storage::is_staging_name(name) || name == "log"
             || name == data_directory::other_log_name || name == "state" || name == "diverged"
             || name == data_directory::fixtures_name || name == data_directory::disowned_name
             || name == data_directory::restoring_name))
      continue;
    struct statx found{};
    ::statx(AT_FDCWD, (outer / name).c_str(), AT_SYMLINK_NOFOLLOW, STATX_TYPE, &found);
    if ((found.stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0 || S_ISLNK(found.stx_mode))
      refuse(name + " is a mount point or a symbolic link. Use --data-dir=" + outer.string());
    names.push_back(name);
  }
  files.make_directory(data_dir.parent_path().string());
  files.make_directory(data_dir.string());
  const auto move = [&](const std::vector<std::string>& all) {
    for (const auto& name : all)
      files.rename((outer / name).string(), (data_dir / name).string());
    files.sync_directory(data_dir.string());
    files.sync_directory(outer.string());
  };
  move(names);
  storage::remove_whole_file(files, outer.string(), member_stamp_name);
  move({data_directory::identity_name});
  log::info("moved the member's files into its data directory",
            {{"from", outer}, {"data-dir", data_dir}});
}

} // namespace

void prepare_nested_directory(storage::file_system& files, const fs::path& data_dir) {
  if (!is_nested(data_dir))
    return;
  const auto outer = outer_of(data_dir);
  if (was_replaced(files, data_dir))
    await_restore(outer);
  if (fs::exists(outer / data_directory::identity_name)) {
    move_member(files, outer, data_dir);
  } else if (fs::exists(outer) && !fs::exists(data_dir / data_directory::identity_name)) {
    // A new member must not hide what the outer directory holds.
    refuse_etcd_data(outer);
    data_directory::existing(files, outer.string()).identity();
    if (fs::exists(outer / founded_name) && !fs::exists(data_dir / data_directory::disowned_name))
      throw storage::storage_error{
        errc::data_damaged,
        fmt::format("{0} had a member, but was removed or emptied. To use a restore or a copy, put "
                    "its whole data directory in place of {1}. To start without data, empty {1}",
                    data_dir.string(), outer.string())};
  }
  fs::create_directories(data_dir.parent_path());
  if (const auto guard = outer / etcd_guard_path; !fs::exists(guard))
    storage::write_whole_file(files, guard.parent_path().string(), guard.filename().string(), {});
}

void refuse_rolled_back(storage::file_system& files, const fs::path& data_dir) {
  if (!is_nested(data_dir) || !was_replaced(files, data_dir))
    return;
  if (const auto known = noted_members(files, data_dir.string());
      known && known->now.everyone().size() > 1)
    throw storage::storage_error{
      errc::data_outdated,
      fmt::format("{} was replaced by a copy while the member ran, so it may lack entries that the "
                  "member has acknowledged: run `troupectl member replace` and start it with an "
                  "empty {}. If it is a restored snapshot, or was copied after the "
                  "member's last run, delete {} and restart it",
                  data_dir.string(), outer_of(data_dir).string(),
                  (outer_of(data_dir) / in_use_name).string())};
}

void mark_in_use(storage::file_system& files, const fs::path& data_dir) {
  if (!is_nested(data_dir))
    return;
  const auto outer = outer_of(data_dir);
  if (!fs::exists(outer / founded_name))
    storage::write_whole_file(files, outer.string(), founded_name, {});
  storage::write_checked_file(files, outer.string(), in_use_name, origin_of(data_dir));
}

void mark_stopped(storage::file_system& files, const fs::path& data_dir) {
  if (is_nested(data_dir))
    storage::remove_whole_file(files, outer_of(data_dir).string(), in_use_name);
}

} // namespace troupe
