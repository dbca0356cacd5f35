#pragma once

#include "storage/fs/file_system.hpp"

#include <filesystem>

/// A data directory at `OUTER/member/troupe`, for installers that restore etcd's data by deleting
/// `OUTER/member` and copying a backup over `OUTER`, as kubeadm does. No newer file survives that.
///
/// From a start to the next clean stop, `OUTER/member-in-use` holds the directory's creation time.
/// If they differ, the directory was replaced while the member ran. `OUTER/member-founded` stays,
/// so that a member whose directory is gone does not found an empty cluster.
///
/// The functions take a result of `absolute_path`, and do nothing for any other data directory.
/// They throw storage_error or std::filesystem::filesystem_error.
namespace troupe {

/// The place of that data directory in the outer one.
inline constexpr const char* nested_data_path = "member/troupe";

/// Waits for a restore that is in progress, moves the member of the outer directory in if there is
/// one, and keeps etcd from starting on the outer directory.
void prepare_nested_directory(storage::file_system& files, const std::filesystem::path& data_dir);

/// @throws storage_error `data_outdated` if the directory was replaced and its member has peers.
void refuse_rolled_back(storage::file_system& files, const std::filesystem::path& data_dir);

void mark_in_use(storage::file_system& files, const std::filesystem::path& data_dir);
void mark_stopped(storage::file_system& files, const std::filesystem::path& data_dir);

} // namespace troupe
