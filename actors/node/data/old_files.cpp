#include "actors/node/data/old_files.hpp"

#include "actors/node/data/known_members.hpp"
#include "actors/node/data/log_directory.hpp"
#include "actors/node/data/member_directory.hpp"
#include "actors/runtime/log/log.hpp"
#include "storage/checkpoint/state_files.hpp"
#include "storage/fs/whole_file.hpp"
#include "storage/raft_log/raft_log_segment.hpp"
#include "storage/storage_error.hpp"

#include <algorithm>
#include <fmt/format.h>
#include <functional>
#include <sys/stat.h>
#include <system_error>

namespace troupe {

namespace fs = std::filesystem;

old_files::old_files(storage::file_system& files, const fs::path& data_dir, const fs::path& wal_dir)
    : files_(files), root_(absolute_path(data_dir)), directory_(files, root_.string()),
      log_(root_ / "log") {
  // The same precedence as in `place_log`.
  if (log_names().empty())
    log_ = wal_dir.empty() ? fs::path{directory_.log_path()} : absolute_path(wal_dir);
}

std::optional<data_identity> old_files::owner() const {
  try {
    if (const auto stored = directory_.identity())
      return stored;
  } catch (const storage::storage_error& failure) {
    if (failure.code() == errc::io_error)
      throw;
  }
  return log_owner(files_, log_.string());
}

bool old_files::can_set_aside() const {
  return !fs::exists(root_ / data_directory::restoring_name)
         && (fs::exists(root_ / data_directory::disowned_name) || owner());
}

std::vector<configuration> old_files::member_lists() const {
  std::vector<configuration> result;
  const auto read = [&](const fs::path& directory) {
    if (const auto noted = noted_members(files_, directory.string()))
      result.push_back(noted->now);
  };
  read(root_);
  for (const auto& name : names_in(root_))
    if (name.starts_with("set-aside") && fs::is_directory(root_ / name))
      read(root_ / name);
  return result;
}

void old_files::prepare() {
  if (fs::exists(draft_))
    return move_all();
  const auto bytes =
    bytes_to_copy(root_ / "state") + (log_names().empty() ? 0 : bytes_to_copy(log_));
  if (bytes > fs::space(root_).available)
    throw storage::storage_error{
      errc::disk_full,
      fmt::format("cannot rejoin: {} has no room for {} bytes of old files from other volumes. "
                  "Free that space, or move the member's files away yourself",
                  root_.string(), bytes)};
}

std::uintmax_t old_files::bytes_to_copy(const fs::path& directory) const {
  struct stat source{};
  struct stat target{};
  if (::stat(directory.c_str(), &source) != 0 || ::stat(root_.c_str(), &target) != 0
      || source.st_dev == target.st_dev)
    return 0;
  std::uintmax_t bytes = 0;
  for (const auto& entry :
       fs::recursive_directory_iterator{directory, fs::directory_options::skip_permission_denied})
    bytes += entry.is_regular_file() ? entry.file_size() : 0;
  return bytes;
}

void old_files::set_aside(const data_identity& next) {
  move_all();
  directory_.found(next);
  files_.remove((root_ / data_directory::disowned_name).string());
  files_.sync_directory(root_.string());
}

void old_files::move_all() {
  const auto lock = fs::is_directory(log_) ? files_.lock_directory(log_.string()) : nullptr;
  directory_.disown("the member was replaced, and its files are being set aside");
  for (const auto& name : names_in(root_ / "state"))
    if (is_data_name(name))
      move_into(draft_ / "state", root_ / "state" / name);
  for (const auto& name : log_names())
    move_into(draft_ / "log", log_ / name);
  fs::remove(root_ / member_stamp_name);
  for (const auto& name : names_in(root_))
    if (storage::is_staging_name(name) || is_member_file(name))
      move_into(draft_, root_ / name);
  if (fs::exists(draft_)) {
    auto kept = draft_;
    for (unsigned number = 1; fs::exists(kept); ++number)
      kept = root_ / ("set-aside-" + std::to_string(number));
    files_.rename(draft_.string(), kept.string());
    files_.sync_directory(root_.string());
    log::warn("set the old member's files aside; delete them to free their disk space",
              {{"path", kept}});
  }
}

std::vector<std::string> old_files::names_in(const fs::path& directory) const {
  return fs::is_directory(directory) ? files_.list(directory.string()) : std::vector<std::string>{};
}

std::vector<std::string> old_files::log_names() const {
  auto names = names_in(log_);
  std::erase_if(names, std::not_fn(storage::is_log_file));
  return names;
}

void old_files::move_into(const fs::path& directory, const fs::path& source) {
  files_.make_directory(directory.parent_path().string());
  files_.make_directory(directory.string());
  const auto target = directory / source.filename();
  std::error_code error;
  fs::rename(source, target, error);
  if (error == std::errc::cross_device_link)
    copy_durably(source, target);
  else if (error)
    throw fs::filesystem_error{"cannot set a file aside", source, target, error};
  files_.sync_directory(directory.string());
  fs::remove_all(source);
  files_.sync_directory(source.parent_path().string());
}

void old_files::copy_durably(const fs::path& source, const fs::path& target) {
  if (!fs::is_directory(source)) {
    // An interrupted copy may have left a part.
    fs::remove(target);
    return storage::copy_file(files_, source.string(), target.string());
  }
  for (const auto& name : names_in(source))
    move_into(target, source / name);
}

} // namespace troupe
