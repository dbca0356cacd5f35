#include "actors/node/data/directory_upkeep.hpp"

#include "actors/node/data/data_directory.hpp"
#include "actors/node/data/etcd_files.hpp"
#include "actors/node/data/member_directory.hpp"
#include "storage/fs/whole_file.hpp"

#include <algorithm>
#include <charconv>
#include <chrono>
#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

namespace troupe {

namespace {

namespace fs = std::filesystem;

constexpr const char* log_end_name = "log-end";
constexpr std::string_view log_end_format = "troupe-log-end-1 ";

} // namespace

directory_upkeep::directory_upkeep(storage::file_system& files, const std::string& data_dir)
    : root_(data_dir), log_(data_directory::existing(files, data_dir).log_path()) {
  identity_.pin(root_ / data_directory::identity_name);
}

void directory_upkeep::step(log_index applied) try {
  const auto age =
    fs::file_time_type::clock::now() - fs::last_write_time(root_ / data_directory::identity_name);
  const bool is_old = std::chrono::abs(age) > std::chrono::minutes{10};
  if (is_old || applied > recorded_)
    identity_.check();
  if (is_old)
    refresh_times();
  if (applied <= recorded_)
    return;
  // Of constant length, so that one write replaces it.
  const auto bytes =
    storage::with_checksum(fmt::format("{}{:020}\n", log_end_format, applied.value));
  const int file = ::open((root_ / log_end_name).c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
  if (file < 0)
    return;
  if (::write(file, bytes.data(), bytes.size()) > 0)
    recorded_ = applied;
  ::close(file);
} catch (const std::runtime_error&) { // NOLINT(bugprone-empty-catch): the next write reports it
}

fs::space_info directory_upkeep::fullest_volume() const try {
  return std::ranges::min({fs::space(root_ / "state"), fs::space(log_)}, {},
                          &fs::space_info::available);
} catch (const fs::filesystem_error&) {
  return {};
}

void directory_upkeep::refresh_times() const {
  const auto touch = [](const fs::path& path) { ::utimensat(AT_FDCWD, path.c_str(), nullptr, 0); };
  for (const auto& directory : {root_ / "state", log_, root_}) {
    touch(directory);
    for (const auto& entry : fs::directory_iterator{directory})
      if (const auto name = entry.path().filename().string();
          is_data_name(name) || is_member_file(name) || name == member_stamp_name)
        touch(entry);
  }
  touch(root_ / etcd_guard_path);
  touch((root_ / etcd_guard_path).parent_path());
}

log_index read_log_end(storage::file_system& files, const std::string& data_dir) try {
  if (!fs::exists(fs::path{data_dir} / log_end_name))
    return {};
  const auto text = storage::read_checked_file(files, data_dir, log_end_name).value_or("");
  log_index end;
  if (text.starts_with(log_end_format))
    std::from_chars(text.data() + log_end_format.size(), text.data() + text.size(), end.value);
  return end;
} catch (const storage::storage_error&) {
  return {}; // A power cut may have torn it.
}

} // namespace troupe
