#pragma once

#include "storage/fs/file_system.hpp"
#include "storage/fs/pinned_paths.hpp"

#include <filesystem>

/// etcd keeps all its data in `member/`, so scripts test for that directory, delete it and replace
/// it. Troupe's has only the guard against etcd (etcd_files.hpp). The guard carries a stamp, and a
/// copy of the stamp beside `member/` shows whether a script has changed it.
namespace troupe {

/// The name of that copy in the data directory.
inline constexpr const char* member_stamp_name = "member-stamp";

/// Durably writes the guard with the next stamp, and then the copy. Does nothing if etcd's files
/// are in the guard's place.
/// @pre the identity and the log exist: earlier releases refuse a new directory with a guard, and a
/// new log in `member/` needs that empty. @throws storage_error, std::filesystem::filesystem_error
void stamp_member_directory(storage::file_system& files, const std::filesystem::path& data_dir);

/// Calls `stamp_member_directory`, and only logs a failure.
void try_to_stamp(storage::file_system& files, const std::filesystem::path& data_dir);

/// Writes nothing. @throws storage_error `data_damaged` if `member/` was removed or emptied;
/// `data_foreign` if it was replaced, or moved here without the rest of its data directory.
void check_member_directory(const std::filesystem::path& data_dir);

/// Stamps the directory of a member that has just stopped, which outdates the copies of `member/`
/// from its run. If `member/` or a pinned path was changed meanwhile, or a write fails, it only
/// logs a warning.
void stamp_stopped_member(const std::filesystem::path& data_dir, const storage::pinned_paths& pins);

} // namespace troupe
