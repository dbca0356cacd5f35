#pragma once

#include "actors/runtime/log/log_archive.hpp"
#include "actors/runtime/log/rotation_settings.hpp"

#include <condition_variable>
#include <filesystem>
#include <functional>
#include <mutex>
#include <string>
#include <string_view>
#include <thread>

namespace troupe::log {

/// A log file that is renamed to a backup and started anew when it is full. Each line goes whole
/// into one file. If a rotation fails, the file keeps growing and the next line tries again. A
/// background thread deletes and compresses backups, at the start and after each rotation.
class rotating_file {
public:
  /// Called on the background thread, once for a run of failed rotations. It may write to this
  /// file, but must not destroy it.
  using error_handler = std::function<void(const std::string& error)>;

  /// Appends to `path`, or to the file that it links to. Creates the file and its directories.
  /// @throws std::runtime_error if it cannot be opened or is not a regular file.
  rotating_file(const std::filesystem::path& path, const rotation_settings& settings,
                error_handler on_error);

  rotating_file(const rotating_file&) = delete;
  rotating_file& operator=(const rotating_file&) = delete;

  /// Waits for the background thread to finish its work.
  ~rotating_file();

  /// Thread-safe. @throws std::system_error if the line cannot be written.
  void write(std::string_view line);

private:
  /// Returns the error, or an empty string. `current` is the status of the open file.
  std::string rotate(const struct stat& current);

  void run_background_work();

  std::filesystem::path path_;
  rotation_settings settings_;
  error_handler on_error_;

  /// Guards all members below.
  std::mutex mutex_;
  std::condition_variable has_work_;
  int descriptor_ = -1;
  backup_time last_backup_;
  bool is_failing_ = false;
  std::string unreported_error_;
  bool needs_clean_up_ = true;
  bool is_closing_ = false;
  std::thread background_;
};

} // namespace troupe::log
