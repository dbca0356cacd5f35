#include "actors/runtime/log/rotating_file.hpp"

#include "storage/fs/write_all.hpp"

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstdint>
#include <cstdio>
#include <fcntl.h>
#include <stdexcept>
#include <system_error>
#include <unistd.h>
#include <utility>
#include <vector>

namespace troupe::log {

namespace {

backup_time wall_time() {
  return std::chrono::floor<std::chrono::milliseconds>(std::chrono::system_clock::now());
}

bool is_taken(const std::filesystem::path& backup) {
  return ::access(backup.c_str(), F_OK) == 0
         || ::access((backup.string() + ".gz").c_str(), F_OK) == 0;
}

std::string describe_failure(int error, const char* action, const std::filesystem::path& path) {
  return std::string{action} + " " + path.string() + ": " + std::generic_category().message(error);
}

} // namespace

rotating_file::rotating_file(const std::filesystem::path& path, const rotation_settings& settings,
                             error_handler on_error)
    : settings_(settings), on_error_(std::move(on_error)) {
  namespace fs = std::filesystem;
  std::error_code ignored;
  if (fs::exists(path, ignored) && !fs::is_regular_file(path, ignored))
    throw std::runtime_error("log output " + path.string()
                             + ": only a regular file can be rotated");
  fs::create_directories(path.parent_path(), ignored);
  descriptor_ = ::open(path.c_str(), O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0666);
  if (descriptor_ < 0)
    throw std::runtime_error(describe_failure(errno, "log output", path));
  path_ = fs::canonical(path);
  background_ = std::thread{[this] { run_background_work(); }};
}

rotating_file::~rotating_file() {
  {
    const std::scoped_lock lock{mutex_};
    is_closing_ = true;
  }
  has_work_.notify_one();
  background_.join();
  ::close(descriptor_);
}

void rotating_file::write(std::string_view line) {
  const std::scoped_lock lock{mutex_};
  // The size is not cached, because another program may truncate the file.
  if (struct stat current{};
      ::fstat(descriptor_, &current) == 0 && current.st_size > 0
      && static_cast<std::uint64_t>(current.st_size) + line.size() > settings_.max_bytes) {
    const auto error = rotate(current);
    if (error.empty())
      needs_clean_up_ = true;
    else if (!is_failing_)
      unreported_error_ = error;
    is_failing_ = !error.empty();
    has_work_.notify_one();
  }
  if (!write_all(descriptor_, line)) {
    const int error = errno;
    throw std::system_error{error, std::generic_category(), "write " + path_.string()};
  }
}

std::string rotating_file::rotate(const struct stat& current) {
  // Names stay unique and ordered, even within one millisecond.
  auto time = std::max(wall_time(), last_backup_ + std::chrono::milliseconds{1});
  while (is_taken(backup_path(path_, time, settings_.local_time)))
    time += std::chrono::milliseconds{1};
  const auto backup = backup_path(path_, time, settings_.local_time);
  // If another program has moved or deleted the file, only the new one is needed.
  const bool renamed = std::rename(path_.c_str(), backup.c_str()) == 0;
  if (!renamed && errno != ENOENT)
    return describe_failure(errno, "rename", path_);
  const int next = create_like(path_, current);
  if (next < 0) {
    auto error = describe_failure(errno, "create", path_);
    if (renamed && std::rename(backup.c_str(), path_.c_str()) != 0)
      error += "; the log continues in " + backup.string();
    return error;
  }
  ::close(std::exchange(descriptor_, next));
  last_backup_ = time;
  return {};
}

void rotating_file::run_background_work() {
  std::unique_lock lock{mutex_};
  const auto is_needed = [&] { return needs_clean_up_ || !unreported_error_.empty(); };
  while (true) {
    has_work_.wait(lock, [&] { return is_needed() || is_closing_; });
    if (!is_needed())
      return;
    const auto failure = std::exchange(unreported_error_, {});
    const bool cleans_up = std::exchange(needs_clean_up_, false);
    lock.unlock();
    if (!failure.empty())
      on_error_(failure);
    if (cleans_up)
      std::ranges::for_each(clean_up_backups(path_, settings_, wall_time()), on_error_);
    lock.lock();
  }
}

} // namespace troupe::log
