#pragma once

#include "actors/runtime/log/rotation_settings.hpp"

#include <chrono>
#include <filesystem>
#include <string>
#include <sys/stat.h>
#include <vector>

/// The backups of a rotated log file. They have etcd's names: those of troupe.log are
/// troupe-2026-01-02T15-04-05.000.log, and the same with .gz, in the same directory.
namespace troupe::log {

using backup_time = std::chrono::sys_time<std::chrono::milliseconds>;

std::filesystem::path backup_path(const std::filesystem::path& log_file, backup_time time,
                                  bool local_time);

/// Deletes the backups that are too old or too many, and compresses the others if `settings` ask
/// for it. Other files are not touched. Returns the errors, after each of which it goes on.
std::vector<std::string> clean_up_backups(const std::filesystem::path& log_file,
                                          const rotation_settings& settings, backup_time now);

/// Creates a file for appending with the mode of `original` and, as far as the process may set
/// them, its owner and group. Returns the descriptor, or -1 with errno set.
int create_like(const std::filesystem::path& path, const struct stat& original);

} // namespace troupe::log
