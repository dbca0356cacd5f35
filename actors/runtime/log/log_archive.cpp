#include "actors/runtime/log/log_archive.hpp"

#include "storage/fs/temporary_file.hpp"

#include <array>
#include <cerrno>
#include <charconv>
#include <cstdint>
#include <ctime>
#include <fcntl.h>
#include <fmt/format.h>
#include <fstream>
#include <functional>
#include <isa-l/igzip_lib.h>
#include <map>
#include <memory>
#include <optional>
#include <system_error>
#include <unistd.h>

namespace troupe::log {

namespace {

namespace fs = std::filesystem;

/// A backup becomes NAME.gz.tmp, then NAME.gz. After a crash, two of its files can exist.
constexpr std::string_view backup_suffixes[] = {".gz.tmp", ".gz", ""};

fs::path with_suffix(fs::path path, std::string_view suffix) {
  return path += suffix;
}

std::string backup_name(const fs::path& log_file, const std::tm& time, std::int64_t milliseconds) {
  // Recent versions of clang cannot compile the time formats of fmt 10.
  std::array<char, 64> stamp{};
  std::strftime(stamp.data(), stamp.size(), "%Y-%m-%dT%H-%M-%S", &time);
  return fmt::format("{}-{}.{:03}{}", log_file.stem().string(), stamp.data(), milliseconds,
                     log_file.extension().string());
}

/// Returns the time in `name`, if that is the name of an uncompressed backup of `log_file`.
std::optional<backup_time> time_of_backup(const fs::path& log_file, const std::string& name,
                                          bool local_time) {
  const auto prefix = log_file.stem().string() + "-";
  if (!name.starts_with(prefix))
    return std::nullopt;
  std::tm time{};
  const char* rest = ::strptime(name.c_str() + prefix.size(), "%Y-%m-%dT%H-%M-%S.", &time);
  if (rest == nullptr)
    return std::nullopt;
  std::uint16_t milliseconds = 0;
  std::from_chars(rest, name.data() + name.size(), milliseconds);
  if (milliseconds > 999 || backup_name(log_file, time, milliseconds) != name)
    return std::nullopt;
  time.tm_isdst = -1;
  return backup_time{std::chrono::seconds{local_time ? std::mktime(&time) : ::timegm(&time)}
                     + std::chrono::milliseconds{milliseconds}};
}

/// Returns the backups, newest first, by their paths without a suffix.
auto find_backups(const fs::path& log_file, bool local_time) {
  std::map<backup_time, fs::path, std::greater<>> result;
  for (const auto& entry : fs::directory_iterator{log_file.parent_path()}) {
    const auto name = entry.path().filename().string();
    for (const auto suffix : backup_suffixes) {
      if (!name.ends_with(suffix))
        continue;
      const auto plain = name.substr(0, name.size() - suffix.size());
      if (const auto time = time_of_backup(log_file, plain, local_time);
          time && entry.is_regular_file())
        result.emplace(*time, log_file.parent_path() / plain);
    }
  }
  return result;
}

/// Writes `source` to `target` in gzip format. Returns false with errno set if it cannot read
/// or compress `source`.
bool write_gzip(const fs::path& source, temporary_file& target) {
  constexpr std::uint32_t chunk_bytes = 64 << 10;
  std::ifstream file{source, std::ios::binary};
  std::string input(chunk_bytes, '\0');
  std::string output(chunk_bytes, '\0');
  std::vector<std::uint8_t> workspace(ISAL_DEF_LVL1_DEFAULT);
  const auto stream = std::make_unique<isal_zstream>();
  isal_deflate_init(stream.get());
  stream->gzip_flag = IGZIP_GZIP;
  stream->level = 1;
  stream->level_buf = workspace.data();
  stream->level_buf_size = ISAL_DEF_LVL1_DEFAULT;
  while (stream->internal_state.state != ZSTATE_END) {
    if (stream->avail_in == 0 && stream->end_of_stream == 0) {
      if (!file.read(input.data(), chunk_bytes) && !file.eof())
        return false;
      stream->next_in = reinterpret_cast<std::uint8_t*>(input.data());
      stream->avail_in = static_cast<std::uint32_t>(file.gcount());
      stream->end_of_stream = file.eof() ? 1 : 0;
    }
    stream->next_out = reinterpret_cast<std::uint8_t*>(output.data());
    stream->avail_out = chunk_bytes;
    if (isal_deflate(stream.get()) != COMP_OK) {
      errno = EINVAL;
      return false;
    }
    target.write({output.data(), chunk_bytes - stream->avail_out});
  }
  return true;
}

/// Replaces `backup` with a gzip file, which is complete and synced before it gets its name.
void compress_backup(const fs::path& backup) {
  struct stat status{};
  if (::stat(backup.c_str(), &status) != 0)
    return; // It is compressed already.
  const auto temporary = with_suffix(backup, ".gz.tmp");
  fs::remove(temporary);
  const auto label = "compress " + backup.string();
  const int descriptor = create_like(temporary, status);
  if (descriptor < 0)
    throw std::system_error{errno, std::generic_category(), label};
  temporary_file target{descriptor, temporary, label};
  if (!write_gzip(backup, target))
    throw std::system_error{errno, std::generic_category(), label};
  target.commit(with_suffix(backup, ".gz"));
  fs::remove(backup);
}

} // namespace

fs::path backup_path(const fs::path& log_file, backup_time time, bool local_time) {
  const auto second = std::chrono::floor<std::chrono::seconds>(time);
  const std::time_t seconds = second.time_since_epoch().count();
  std::tm parts{};
  (local_time ? localtime_r : gmtime_r)(&seconds, &parts);
  return log_file.parent_path() / backup_name(log_file, parts, (time - second).count());
}

std::vector<std::string> clean_up_backups(const fs::path& log_file,
                                          const rotation_settings& settings, backup_time now) try {
  std::vector<std::string> errors;
  std::vector<fs::path> kept;
  // Deleting comes first, because compressing needs free space.
  for (const auto& [time, backup] : find_backups(log_file, settings.local_time)) {
    const bool is_surplus = settings.max_backups > 0 && kept.size() >= settings.max_backups;
    const bool is_expired = settings.max_age.count() > 0 && now - time > settings.max_age;
    if (!is_surplus && !is_expired) {
      kept.push_back(backup);
      continue;
    }
    for (const auto suffix : backup_suffixes)
      if (std::error_code error; !fs::remove(with_suffix(backup, suffix), error) && error)
        errors.push_back("delete " + with_suffix(backup, suffix).string() + ": " + error.message());
  }
  for (const auto& backup : kept) {
    try {
      if (settings.compress)
        compress_backup(backup);
    } catch (const std::system_error& error) {
      errors.emplace_back(error.what());
    }
  }
  return errors;
} catch (const std::exception& error) {
  return {error.what()};
}

int create_like(const fs::path& path, const struct stat& original) {
  const int descriptor =
    ::open(path.c_str(), O_WRONLY | O_APPEND | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
  if (descriptor < 0)
    return -1;
  const bool has_group = ::fchown(descriptor, original.st_uid, original.st_gid) == 0
                         || ::fchown(descriptor, static_cast<uid_t>(-1), original.st_gid) == 0;
  // Another group must not inherit the rights of the original's group.
  ::fchmod(descriptor, original.st_mode & (has_group ? 0777U : 0707U));
  return descriptor;
}

} // namespace troupe::log
