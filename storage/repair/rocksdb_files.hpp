#pragma once

#include "storage/fs/file_system.hpp"

#include <filesystem>
#include <string>

/// Works on RocksDB's files without opening the database.
namespace troupe::storage {

/// These verify the checksums inside a file, and return what is wrong with it, or an empty text.
/// @throws storage_error if a file cannot be read.
std::string table_file_problem(const std::string& path);
std::string blob_file_problem(const file& content);
/// Also reads the file CURRENT beside it.
std::string manifest_problem(const std::filesystem::path& path);

/// Makes `to`, an empty directory, a database for `store_access::salvage`. It links to the table
/// files of `from` that can be opened and to its blob files, and has a manifest of its own.
/// Returns false if a table file was left out, so that older values may show.
/// @throws std::runtime_error
bool rebuild_manifest(const std::filesystem::path& from, const std::filesystem::path& to);

} // namespace troupe::storage
