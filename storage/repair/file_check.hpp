#pragma once

#include "storage/fs/stored_file.hpp"
#include "storage/raft_log/raft_log_record.hpp"

#include <cstdint>
#include <filesystem>
#include <functional>
#include <string>
#include <vector>

namespace troupe::storage {

/// Continues the check of one file, and subtracts the bytes that it reads from `budget`. Returns
/// true at the file's end, and false once the budget is used up. A table or blob file without a
/// recorded checksum is read in one call.
/// @throws storage_error with the file's name, if it is damaged, missing or unreadable.
using file_check = std::function<bool(std::int64_t& budget)>;

/// The file may belong to a running member.
file_check start_check(const stored_file& what);

/// Checks a whole file. @throws as `file_check`.
void check_file(const stored_file& what);

bool is_log_segment(const std::string& path);

/// Returns the segments in a directory of the Raft log, oldest first.
std::vector<stored_file> segment_files(const std::string& directory);

/// Returns the path of a segment, with the suffix that its file has.
std::filesystem::path segment_path(const std::filesystem::path& directory, segment_number number);

} // namespace troupe::storage
