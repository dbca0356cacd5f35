#pragma once

#include <filesystem>

/// Recognizes etcd's files, which a Troupe member cannot use and must not hide or overwrite, and
/// keeps etcd from starting on Troupe's.
namespace troupe {

/// Returns whether `data_dir` is an etcd data directory, or the `member` directory inside one.
bool holds_etcd_data(const std::filesystem::path& data_dir);

/// @throws storage_error `data_foreign`, with advice on migrating, if `holds_etcd_data`.
void refuse_etcd_data(const std::filesystem::path& data_dir);

/// Refuses to create NAME.troupe beside NAME.etcd, which is etcd's default data directory.
/// @throws storage_error `data_foreign`, with advice on migrating.
void refuse_etcd_sibling(const std::filesystem::path& data_dir);

/// @throws storage_error `data_foreign` if `wal_dir` contains etcd's WAL files.
void refuse_etcd_wal(const std::filesystem::path& wal_dir);

/// The guard is a regular file where etcd needs a directory, so that etcd exits instead of serving
/// an empty store. The path is relative to the data directory.
inline constexpr const char* etcd_guard_path = "member/snap";

/// How to move data from etcd to Troupe; the end of an error message.
inline constexpr const char* etcd_migration_advice =
  "To migrate, stop etcd, import its data into a new directory, and start Troupe on that: "
  "troupectl migrate ETCD_DATA_DIR --data-dir NEW_DIR";

} // namespace troupe
