#include "storage/checkpoint/state_files.hpp"

#include "storage/fs/whole_file.hpp"
#include "storage/storage_error.hpp"

#include <algorithm>
#include <array>
#include <cstdio>
#include <fcntl.h>
#include <filesystem>
#include <functional>
#include <span>
#include <sys/stat.h>
#include <system_error>
#include <tuple>

namespace troupe::storage {

namespace {

namespace fs = std::filesystem;

/// Marks a directory that is being built or deleted. RocksDB uses it for checkpoints too.
constexpr std::string_view draft_suffix = ".tmp";

std::string draft_of(const std::string& path) {
  return path + std::string{draft_suffix};
}

std::string directory_of(const std::string& path) {
  return fs::path{path}.parent_path().string();
}

/// Hard links work only within one mount, even where two mounts share a device.
auto mount_of(const std::string& path) {
  struct statx status {};
  ::statx(AT_FDCWD, path.c_str(), 0, STATX_MNT_ID, &status);
  return std::tuple{status.stx_dev_major, status.stx_dev_minor, status.stx_mnt_id};
}

std::string staging_of(const std::string& directory) {
  const auto parent = directory_of(directory);
  return fs::exists(directory) && mount_of(directory) != mount_of(parent) ? directory : parent;
}

} // namespace

bool is_staging_name(std::string_view name) {
  while (name.ends_with(draft_suffix))
    name.remove_suffix(draft_suffix.size());
  return name == incoming_name || name == outgoing_name || name == replaced_name;
}

bool is_store_file(std::string_view name) {
  constexpr std::string_view digits = "0123456789";
  constexpr auto patterns = std::to_array<std::string_view>(
    {"#.sst", "#.blob", "#.dbtmp", "MANIFEST-#", "OPTIONS-#", "OPTIONS-#.dbtmp"});
  const auto begin = name.find_first_of(digits);
  if (begin == std::string_view::npos)
    return name == "CURRENT" || name == "IDENTITY" || name == "LOCK";
  const auto count = std::min(name.find_first_not_of(digits, begin), name.size()) - begin;
  const auto pattern = std::string{name}.replace(begin, count, "#");
  // Releases up to 0.6 left an empty WAL. Eight digits are a date.
  return count >= 6
         && (std::ranges::count(patterns, pattern) > 0 || (pattern == "#.log" && count < 8));
}

bool has_store_file(const fs::path& directory, std::string_view suffix) {
  std::error_code missing;
  return std::ranges::any_of(fs::directory_iterator{directory, missing}, [&](const auto& entry) {
    const auto name = entry.path().filename().string();
    return name.ends_with(suffix) && is_store_file(name);
  });
}

std::string state_files::prepare_staging(const std::string& directory) {
  return directory_of(directory);
}

std::optional<std::string> state_files::keep_replaced(const std::string&) {
  return std::nullopt;
}

std::vector<snapshot_file> directory_state_files::list(const std::string& checkpoint) {
  std::vector<snapshot_file> result;
  for (const auto& name : store_files(checkpoint)) {
    const auto content = files_.open(checkpoint + "/" + name, open_mode::existing);
    result.push_back({name, content->size(), 0});
  }
  return result;
}

std::string directory_state_files::read(const std::string& checkpoint, const std::string& name,
                                        std::uint64_t offset, std::uint32_t bytes) {
  std::string result(bytes, '\0');
  const auto content = files_.open(checkpoint + "/" + name, open_mode::existing);
  if (content->read(offset, std::as_writable_bytes(std::span{result})) < bytes)
    throw storage_error{errc::io_error, checkpoint + "/" + name + ": read: unexpected end of file"};
  return result;
}

void directory_state_files::remove(const std::string& checkpoint) {
  std::error_code ignored;
  if (!fs::is_directory(fs::symlink_status(checkpoint, ignored)))
    return;
  for (const auto& name : files_.list(checkpoint)) {
    const auto path = checkpoint + "/" + name;
    if (is_store_file(name)) {
      files_.remove(path);
    } else if (is_staging_name(name)) {
      remove(path);
    } else if (checkpoint.ends_with(draft_suffix)) {
      // Another program's file was renamed with the directory, and goes back.
      const auto origin = fs::path{checkpoint}.replace_extension();
      fs::create_directory(origin, ignored);
      ::renameat2(AT_FDCWD, path.c_str(), AT_FDCWD, (origin / name).c_str(), RENAME_NOREPLACE);
    }
  }
  fs::remove(checkpoint, ignored);
}

// `directory` may be a symlink or a mount point, so it is filled and never renamed. The source
// stays complete until one rename retires it, so every earlier step can be repeated.
void directory_state_files::install(const std::string& incoming, const std::string& directory) {
  const auto source = has_store_file(incoming) ? incoming : directory + "/" + incoming_name;
  if (!has_store_file(source))
    return;
  files_.make_directory(directory);
  for (const auto& name : store_files(directory))
    files_.remove(directory + "/" + name);
  link_files(source, directory);
  remove(draft_of(source));
  files_.rename(source, draft_of(source));
  files_.sync_directory(directory_of(source));
  remove(draft_of(source));
}

std::string directory_state_files::prepare_staging(const std::string& directory) {
  for (const auto& place : {directory_of(directory), directory}) {
    if (!fs::exists(place))
      continue;
    for (const auto& name : files_.list(place))
      if (is_staging_name(name) && name != replaced_name) {
        remove(place + "/" + name);
        files_.sync_directory(place);
      }
  }
  return staging_of(directory);
}

std::optional<std::string> directory_state_files::keep_replaced(const std::string& directory) {
  const auto staging = staging_of(directory);
  const auto kept = staging + "/" + replaced_name;
  std::uint64_t bytes = 0;
  for (const auto& name : store_files(directory))
    bytes += fs::file_size(directory + "/" + name);
  if (bytes == 0)
    return std::nullopt;
  remove(draft_of(kept));
  if (fs::exists(kept))
    files_.rename(kept, draft_of(kept));
  remove(draft_of(kept));
  // The new state needs about its own size for compactions.
  if (fs::space(staging).available < bytes + reserve_bytes_)
    return std::nullopt;
  files_.make_directory(draft_of(kept));
  link_files(directory, draft_of(kept));
  files_.rename(draft_of(kept), kept);
  files_.sync_directory(staging);
  return kept;
}

std::vector<std::string> directory_state_files::store_files(const std::string& directory) const {
  auto names = files_.list(directory);
  std::erase_if(names, std::not_fn(is_store_file));
  return names;
}

void directory_state_files::link_files(const std::string& from, const std::string& to) {
  for (const auto& name : store_files(from)) {
    std::error_code no_link;
    fs::create_hard_link(from + "/" + name, to + "/" + name, no_link);
    if (no_link)
      copy_file(files_, from + "/" + name, to + "/" + name);
  }
  files_.sync_directory(to);
}

} // namespace troupe::storage
