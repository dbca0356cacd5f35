#pragma once

#include "storage/fs/file_system.hpp"
#include "storage/raft_log/raft_log.hpp"

#include <filesystem>

/// Chooses the directory of the Raft log: `log/` in the data directory, or --wal-dir.
namespace troupe {

/// Returns `path` as an absolute, normalized path without a trailing slash. Empty stays empty.
std::filesystem::path absolute_path(const std::filesystem::path& path);

/// Returns whether `path` is `directory` or lies below it. Both are results of `absolute_path`.
bool is_within(const std::filesystem::path& path, const std::filesystem::path& directory);

/// Checks that `wal_dir` can take the log of the new data directory `data_dir`. Writes nothing.
/// Both are results of `absolute_path`; an empty `wal_dir` always passes.
/// @throws storage_error `data_foreign` if it is not empty or overlaps the other data.
void check_new_wal_dir(const std::filesystem::path& wal_dir, const std::filesystem::path& data_dir);

/// Returns the directory that has the member's log, or gets it at the first start. A log in `log/`
/// wins; otherwise it is in `wal_dir` if that is not empty, or at the recorded place. Writes
/// nothing. @throws storage_error if the log is missing or is etcd's.
std::filesystem::path find_log(storage::file_system& files, const std::filesystem::path& data_dir,
                               const std::filesystem::path& wal_dir);

/// Finds the member's log, or creates it at the first start, and records its place so that
/// `data_directory::log_path` returns it. Also stamps `member/` (member_directory.hpp).
/// @pre the data directory has an identity, and `options` name that member.
/// @throws storage_error if the log is missing, belongs to another member, or is etcd's.
void place_log(storage::file_system& files, const std::filesystem::path& data_dir,
               const std::filesystem::path& wal_dir, const storage::raft_log_options& options);

} // namespace troupe
